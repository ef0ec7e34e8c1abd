// What Protobuf's JSON mapping needs to know about each message type, gathered once instead of for each record.
#pragma once

#include <unordered_map>

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

enum class WireType : uint8_t { varint = 0, fixed64 = 1, sized = 2, group = 3, fixed32 = 5 };

struct MessageLayout;

struct FieldLayout {
  const pb::FieldDescriptor* descriptor = nullptr;
  const MessageLayout* message = nullptr;  ///< for a map, that of its entries
  pb::FieldDescriptor::Type type{};
  WireType wire{};  ///< of one item
  uint32_t number = 0;
  int oneof = -1;  ///< its index; the members of a oneof are neighbours
  bool is_repeated = false;
  bool is_map = false;
  bool is_packed = false;
  bool is_required = false;
  bool omits_default = false;   ///< a zero or an empty string is not encoded
  bool prints_default = false;  ///< the JSON has the field even if the data does not
  bool is_closed_enum = false;  ///< a number without a name counts as an unknown field
  bool takes_null = false;      ///< JSON's null is a value of its type; for other fields it means "not set"
  std::string_view json_name{};
  std::string_view declared_name{};  ///< the JSON name, if the declared one is that of another field
  std::string lead{};                ///< "name":
  std::string default_json{};        ///< empty for a single message
};

struct MessageLayout {
  /// The three of JSON are those of struct.proto. `other` are the well-known types that libprotobuf converts.
  enum class Notation : uint8_t {
    object,
    wrapper,
    timestamp,
    duration,
    json_value,
    json_object,
    json_array,
    other
  };

  const pb::Descriptor* descriptor = nullptr;
  Notation notation = Notation::object;
  std::vector<FieldLayout> fields{};                                   ///< in the order of their declaration
  std::unordered_map<std::string_view, const FieldLayout*> by_name{};  ///< both names of each field
  size_t required_fields = 0;
  size_t cost = 0;  ///< see json_form_cost()
  bool has_extensions = false;
};

/// Builds layouts on demand, for one thread at a time. Layouts that were returned do not change.
class JsonLayouts {
 public:
  explicit JsonLayouts(const File& file) : file_(file) {}

  /// Error: INVALID_RECORD, if the file's messages have no JSON form.
  Result<const MessageLayout*> of(const pb::Descriptor& type);

 private:
  MessageLayout* declare(const pb::Descriptor& type);
  void fill(MessageLayout& layout);

  const File& file_;
  std::map<const pb::Descriptor*, MessageLayout> layouts_;
  std::vector<MessageLayout*> unfinished_;
};

/// Appends a value as scalar_value() returns it.
void append_scalar_json(const FieldLayout& field, Value value, std::string& out);
/// The order of the entries of a map. `key` is the first field of an entry.
bool is_lower_key(const FieldLayout& key, Value a, Value b);

}  // namespace millrace::serde::protobuf
