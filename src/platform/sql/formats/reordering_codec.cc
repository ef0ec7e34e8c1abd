// DataFormat::internal for a query that was replaced. Its state was written before some fields existed, so these are
// written last, wherever they are in the row.

#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

/// Converts between two types that differ only in the order of their fields, at any level.
class FieldOrder {
 public:
  FieldOrder(const SqlType& from, const SqlType& to) {
    for (size_t i = 0; from != to && i < to.fields().size(); ++i) {
      const size_t index = *index_of_same_field(from, to, i);
      parts_.emplace_back(from.fields()[index].type, to.fields()[i].type).index_ = index;
    }
  }

  Value apply(Value value, Arena& arena) const {
    if (parts_.empty() || value.is_null()) return value;
    const bool is_struct = value.kind() == serde::Kind::record;
    const std::span<Value> items = arena.values(value.items().size());
    for (size_t i = 0; i < items.size(); ++i) {
      const FieldOrder& part = parts_[i % parts_.size()];
      items[i] = part.apply(value[is_struct ? part.index_ : i], arena);
    }
    return is_struct                          ? Value::record(items)
           : value.kind() == serde::Kind::map ? Value::map(items)
                                              : Value::array(items);
  }

 private:
  std::vector<FieldOrder> parts_;  // empty if the types are equal
  size_t index_ = 0;               // of this field in `from`
};

class ReorderingCodec final : public RowCodec {
 public:
  ReorderingCodec(const SqlType& type, const SqlType& stored_type)
      : stored_(make_internal_codec(stored_type)),
        to_row_(stored_type, type),
        to_stored_(type, stored_type) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    TRY_ASSIGN(const Value stored, stored_->decode(data, arena));
    return to_row_.apply(stored, arena);
  }

  Status encode(Value row, Bytes& out) override {
    scratch_.reset();
    return stored_->encode(to_stored_.apply(row, scratch_), out);
  }

 private:
  const std::unique_ptr<RowCodec> stored_;
  const FieldOrder to_row_;
  const FieldOrder to_stored_;
  Arena scratch_;
};

}  // namespace

std::optional<size_t> index_of_same_field(const SqlType& within, const SqlType& type, size_t index) {
  const std::string& name = type.fields()[index].name;
  return index < within.fields().size() && within.fields()[index].name == name ? index : within.find(name);
}

std::unique_ptr<RowCodec> make_reordering_codec(const SqlType& type, const SqlType& stored_type) {
  return std::make_unique<ReorderingCodec>(type, stored_type);
}

}  // namespace millrace::sql
