// From an encoded message to JSON, without building the message.
#include <fmt/format.h>

#include <bit>
#include <cmath>

#include "base/binary/varint.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/writer.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/json_mapping.h"
#include "platform/serde/protobuf/json_well_known.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde::protobuf {
namespace {

/// Prints the data that serializers usually write, and fails for all other: invalid data, but also a field that is set
/// twice, for example. libprotobuf then reports the fault, or rewrites the data into the usual form.
class WirePrinter {
 public:
  /// `is_checked`: the data has passed check_json_form(), and serialize_datum() has written it without unknown fields.
  WirePrinter(size_t bytes, bool is_checked, std::string& out)
      : budget_(bytes), is_checked_(is_checked), out_(out), start_(out.size()) {}

  Status message(const MessageLayout& layout, ByteView data, int depth) {
    using enum MessageLayout::Notation;
    if (layout.notation == other) return well_known(layout, data);
    const size_t first = stack_.size();
    TRY(push_parts(layout, data, depth));
    if (layout.notation == object) {
      TRY(members(layout, first, depth));
    } else if (layout.notation == wrapper) {
      TRY(item_or_default(layout.fields[0], find_part(layout.fields[0], first), depth));
    } else if (layout.notation == json_object) {
      TRY(map(layout.fields[0], first, stack_.size(), depth + 1));
    } else if (layout.notation == json_array) {
      TRY(list(layout.fields[0], first, stack_.size(), depth));
    } else if (layout.notation == json_value) {
      TRY(has_json_value(first) ? item(*stack_[first].field, stack_[first], depth)
                                : well_known(layout, data));
    } else if (!time(layout, first)) {
      TRY(well_known(layout, data));
    }
    stack_.resize(first);
    return {};
  }

 private:
  using Declared = pb::FieldDescriptor;

  /// One occurrence of a field in the data.
  struct Part {
    const FieldLayout* field;
    uint64_t bits;           // the number, or the size of the content
    const uint8_t* content;  // null for a number

    ByteView bytes() const { return {content, bits}; }
  };

  static Error unusual() { return bad_datum("malformed Protobuf data"); }

  Status well_known(const MessageLayout& layout, ByteView data) {
    return is_checked_ ? well_known_to_json(*layout.descriptor, data, out_) : unusual();
  }

  bool has_json_value(size_t first) const {
    return first < stack_.size() && (stack_[first].field->type != Declared::TYPE_DOUBLE ||
                                     std::isfinite(std::bit_cast<double>(stack_[first].bits)));
  }

  /// Prints a Timestamp or a Duration. False if it is out of range.
  bool time(const MessageLayout& layout, size_t first) {
    const auto number = [&](const FieldLayout& field) {
      return value_of(field, find_part(field, first).value_or(Part{})).as_integer();
    };
    const Time parts{number(layout.fields[0]), number(layout.fields[1])};
    return layout.notation == MessageLayout::Notation::timestamp ? append_timestamp_json(parts, out_)
                                                                 : append_duration_json(parts, out_);
  }

  static bool take_part(ByteView& in, WireType wire, Part& part) {
    size_t size = 0;
    part.bits = 0;
    part.content = nullptr;
    if (wire == WireType::varint) {
      size = decode_varint(in, kMaxVarint64, part.bits);
    } else if (wire == WireType::sized) {
      size = decode_varint(in, kMaxVarint32, part.bits);
      if (size == 0 || part.bits > in.size() - size) return false;
      part.content = in.data() + size;
      size += part.bits;
    } else if (wire == WireType::fixed32 || wire == WireType::fixed64) {
      static_assert(std::endian::native == std::endian::little);
      size = wire == WireType::fixed32 ? 4 : 8;
      if (size > in.size()) return false;
      part.bits = size == 4 ? load_native<uint32_t>(in.data()) : load_native<uint64_t>(in.data());
    }
    in = in.subspan(size);
    return size != 0;
  }

  /// Pushes the known fields of `in`, in the order of their declaration.
  Status push_parts(const MessageLayout& layout, ByteView in, int depth) {
    // check_json_form() charges the value of a map's entry twice.
    if (!is_checked_ &&
        (depth > kMessageDepthMax || layout.has_extensions || !budget_.take(2 * layout.cost, 0)))
      return unusual();
    const size_t first = stack_.size();
    for (size_t next = 0; !in.empty();) {
      uint64_t tag = 0;
      in = in.subspan(decode_varint(in, kMaxVarint32, tag));
      const auto wire = static_cast<WireType>(tag & 7);
      Part part{};
      if (tag >> 3 == 0 || !take_part(in, wire, part)) return unusual();
      if (next >= layout.fields.size() || layout.fields[next].number != tag >> 3) {
        const Declared* known = layout.descriptor->FindFieldByNumber(static_cast<int>(tag >> 3));
        if (known == nullptr) continue;
        next = static_cast<size_t>(known->index());
      }
      part.field = &layout.fields[next++];
      const bool is_packed =
          wire == WireType::sized && part.field->is_repeated && part.field->message == nullptr;
      if (wire != part.field->wire && !is_packed) return unusual();
      stack_.push_back(part);
    }
    const std::span<Part> parts(stack_.data() + first, stack_.size() - first);
    if (!std::ranges::is_sorted(parts, {}, &Part::field)) std::ranges::stable_sort(parts, {}, &Part::field);
    const auto collide = [](const Part& a, const Part& b) {
      return a.field == b.field ? !a.field->is_repeated
                                : a.field->oneof >= 0 && a.field->oneof == b.field->oneof;
    };
    return std::ranges::adjacent_find(parts, collide) == parts.end() ? Status() : unusual();
  }

  std::optional<Part> find_part(const FieldLayout& field, size_t first) const {
    for (size_t i = first; i < stack_.size(); ++i) {
      if (stack_[i].field == &field) return stack_[i];
    }
    return std::nullopt;
  }

  void separate() {
    if (out_.back() != '{' && out_.back() != '[') out_ += ',';
  }

  Status members(const MessageLayout& layout, size_t at, int depth) {
    const size_t end = stack_.size();
    out_ += '{';
    for (const FieldLayout& field : layout.fields) {
      const size_t first = at;
      while (at < end && stack_[at].field == &field) ++at;
      if (at == first && field.is_required && !is_checked_) return unusual();
      if (at == first && !field.prints_default) continue;
      separate();
      out_ += field.lead;
      const Status printed = at == first         ? item_or_default(field, std::nullopt, depth)
                             : field.is_map      ? map(field, first, at, depth + 1)
                             : field.is_repeated ? list(field, first, at, depth)
                                                 : item(field, stack_[first], depth);
      if (!printed.ok()) return in_field(field.descriptor->name(), printed.error());
    }
    out_ += '}';
    return {};
  }

  Status list(const FieldLayout& field, size_t first, size_t end, int depth) {
    out_ += '[';
    for (size_t i = first; i < end; ++i) {
      Part part = stack_[i];
      if (field.wire == WireType::sized || part.content == nullptr) {
        separate();
        TRY(item(field, part, depth));
        continue;
      }
      for (ByteView packed = part.bytes(); !packed.empty();) {
        if (!take_part(packed, field.wire, part)) return unusual();
        separate();
        TRY(item(field, part, depth));
      }
    }
    out_ += ']';
    return {};
  }

  /// In the order of the keys. The last entry of a key counts.
  Status map(const FieldLayout& field, size_t first, size_t end, int depth) {
    struct Entry {
      Value key;
      std::optional<Part> value;
    };
    const FieldLayout& key = field.message->fields[0];
    const FieldLayout& value = field.message->fields[1];
    std::vector<Entry> entries;
    entries.reserve(end - first);
    for (size_t i = first, top = stack_.size(); i < end; ++i) {
      TRY(push_parts(*field.message, stack_[i].bytes(), depth));
      entries.push_back({value_of(key, find_part(key, top).value_or(Part{})), find_part(value, top)});
      stack_.resize(top);
    }
    const auto is_lower = [&](const Entry& a, const Entry& b) { return is_lower_key(key, a.key, b.key); };
    if (!std::ranges::is_sorted(entries, is_lower)) std::ranges::stable_sort(entries, is_lower);
    out_ += '{';
    for (size_t i = 0; i < entries.size(); ++i) {
      if (i + 1 < entries.size() && entries[i].key == entries[i + 1].key) {
        if (!is_checked_) return unusual();
        continue;
      }
      separate();
      const size_t name = out_.size();
      TRY(scalar(key, entries[i].key));
      if (out_[name] != '"') out_.insert(name, 1, '"') += '"';
      out_ += ':';
      TRY(item_or_default(value, entries[i].value, depth));
    }
    out_ += '}';
    return {};
  }

  bool is_too_long() const { return out_.size() - start_ > JsonWriter::kTextBytesMax; }

  Status item_or_default(const FieldLayout& field, const std::optional<Part>& part, int depth) {
    if (part || field.default_json.empty()) return item(field, part.value_or(Part{}), depth);
    out_ += field.default_json;
    return is_too_long() ? ValueBudget::error() : Status();
  }

  Status item(const FieldLayout& field, Part part, int depth) {
    if (is_too_long()) return ValueBudget::error();
    if (field.message != nullptr) return message(*field.message, part.bytes(), depth + 1);
    return scalar(field, value_of(field, part));
  }

  Status scalar(const FieldLayout& field, Value value) {
    if (field.type == Declared::TYPE_STRING && !is_utf8(value.as_bytes())) return unusual();
    if (field.type == Declared::TYPE_ENUM) {
      const auto* symbol =
          field.descriptor->enum_type()->FindValueByNumber(static_cast<int>(value.as_integer()));
      if (symbol == nullptr && field.is_closed_enum && !is_checked_) return unusual();
      if (symbol != nullptr) value = Value::string(symbol->name());
    }
    append_scalar_json(field, value, out_);
    return {};
  }

  static Value value_of(const FieldLayout& field, Part part) {
    const auto low = static_cast<uint32_t>(part.bits);
    switch (field.type) {
      case Declared::TYPE_STRING:
        return Value::string(as_text(part.bytes()));
      case Declared::TYPE_BYTES:
        return Value::bytes(part.bytes());
      case Declared::TYPE_BOOL:
        return Value::boolean(part.bits != 0);
      case Declared::TYPE_FLOAT:
        return Value::real(static_cast<double>(std::bit_cast<float>(low)));
      case Declared::TYPE_DOUBLE:
        return Value::real(std::bit_cast<double>(part.bits));
      case Declared::TYPE_SINT32:
        return Value::integer(unzigzag(low));
      case Declared::TYPE_SINT64:
        return Value::integer(unzigzag(part.bits));
      case Declared::TYPE_INT32:
      case Declared::TYPE_SFIXED32:
      case Declared::TYPE_ENUM:
        return Value::integer(static_cast<int32_t>(low));
      case Declared::TYPE_UINT32:
        return Value::integer(low);
      default:
        return Value::integer(static_cast<int64_t>(part.bits));
    }
  }

  ValueBudget budget_;
  const bool is_checked_;
  std::string& out_;
  const size_t start_;
  fmt::basic_memory_buffer<Part, 256> stack_;  // the parts of the unfinished messages
};

}  // namespace

Status datum_to_json(const File& file, const MessageLayout& layout, ByteView data, std::string& out) {
  const size_t start = out.size();
  if (WirePrinter(data.size(), false, out).message(layout, data, 1).ok()) return {};
  out.resize(start);

  const std::unique_ptr<pb::Message> message = file.new_message(*layout.descriptor);
  TRY(parse_datum(data, *message));
  message->DiscardUnknownFields();
  // Not `data`: the parts of a message can be spread over it.
  const std::string usual = serialize_datum(*message);
  TRY(check_json_form(*layout.descriptor, as_bytes(usual), data.size()));
  return WirePrinter(data.size(), true, out).message(layout, as_bytes(usual), 1);
}

}  // namespace millrace::serde::protobuf
