// Decoder and Encoder: between the bytes of a key or value (without a schema id) and a Value.
//
// Both are built once for a schema, which must outlive them. They keep buffers, so each thread needs its own.
// Data that does not fit gives INVALID_RECORD with a message that names the field.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::serde {

/// The fields of a record that the caller reads. The others keep their positions and are null; their content
/// need not be validated. A projection passes through arrays, maps and variants to the records in them.
struct Projection {
  std::string name{};                ///< of the field; empty at the root
  std::vector<Projection> fields{};  ///< empty: everything

  /// The projection for the content of a field, or nullptr if the field is not read.
  const Projection* select(std::string_view field_name) const {
    if (fields.empty()) return this;
    for (const Projection& field : fields) {
      if (field.name == field_name) return &field;
    }
    return nullptr;
  }
};

class Decoder {
 public:
  virtual ~Decoder() = default;
  /// The result can refer to `data`, `arena` and the schema.
  virtual Result<Value> decode(ByteView data, Arena& arena) = 0;
  /// A short cut for a record: sets the fields that are read, which must be null before. After false they can have
  /// any value, and decode() gives the result.
  virtual bool decode_fields(ByteView /*data*/, Arena& /*arena*/, std::span<Value> /*fields*/) {
    return false;
  }
};

class Encoder {
 public:
  virtual ~Encoder() = default;
  /// Appends to `out`, which can end with a part of the value after an error.
  virtual Status encode(Value value, Bytes& out) = 0;
};

/// INVALID_RECORD: "expected int32, found string".
Error type_mismatch(const Schema& expected, std::string_view found);
/// Adds an enclosing field to the message: "field customer.age: expected int32, found string".
Error in_field(std::string_view name, Error error);
/// Checks the kind, the range of an integer, the size of a fixed and the number of fields, but no elements.
/// Not for variants.
Status check_shape(const Schema& schema, Value value);

}  // namespace millrace::serde
