// The operators that read and write topics.
#pragma once

#include "platform/streams/operators/codecs.h"

namespace millrace::streams {

class SourceOperator final : public Operator {
 public:
  explicit SourceOperator(const Setup& setup);

  /// Decodes a record into `event`, which has its timestamp, position and headers. False: it was rejected.
  bool read(const OptionalBytes& key, const OptionalBytes& value, Event& event) {
    const bool decoded = reader_ && node_.windows.kind == WindowKind::none ? read_by_reader(key, value, event)
                                                                           : decode(key, value, event);
    return decoded && (is_valid_time(event.timestamp_ms) || reject(invalid_time(event.timestamp_ms)));
  }

 private:
  bool read_by_reader(const OptionalBytes& key, const OptionalBytes& value, Event& event) {
    const Status status = reader_(key, value, event, context_);
    return status.ok() || reject(status.error());
  }
  bool decode(OptionalBytes key, const OptionalBytes& value, Event& event);
  [[gnu::cold, gnu::noinline]] bool reject(const Error& error);

  KeyCodec keys_;
  ValueCodec values_;
  SourceReader reader_;
};

}  // namespace millrace::streams
