// The operators that read and write topics.
#pragma once

#include "platform/streams/operators/codecs.h"

namespace millrace::streams {

class SourceOperator final : public Operator {
 public:
  explicit SourceOperator(const Setup& setup);

  /// Decodes a record into `event`, which has its timestamp, position and headers. False: it was rejected.
  bool read(OptionalBytes key, OptionalBytes value, Event& event);

 private:
  bool accept(const Status& status);

  KeyCodec keys_;
  ValueCodec values_;
  SourceReader reader_;
};

}  // namespace millrace::streams
