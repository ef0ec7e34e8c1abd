// JsonWriter: a Value as plain JSON (json/codec.h). Avro's JSON encoding overrides the two parts that differ.
#pragma once

#include <string>

#include "platform/serde/codec.h"

namespace millrace::serde {

class JsonWriter {
 public:
  /// Field names repeat in the text, so the size of a value does not bound it.
  static constexpr size_t kTextBytesMax = 128 << 20;

  /// Appends to `out`.
  explicit JsonWriter(std::string& out) : out_(out), start_(out.size()) {}
  virtual ~JsonWriter() = default;

  Status write(const Schema& schema, Value value, int depth = 0);

 protected:
  /// Writes bytes or a decimal.
  virtual Status write_binary(const Schema& schema, Value value);
  virtual Status write_branch(const Schema& branch, Value content, int depth) {
    return write(branch, content, depth);
  }

  std::string& out_;

 private:
  Status write_array(const Schema& element, std::span<const Value> items, int depth);
  Status write_map(const Schema& key, const Schema& element, std::span<const Value> items, int depth);
  Status write_record(const Schema& schema, Value record, int depth);

  size_t start_;
};

}  // namespace millrace::serde
