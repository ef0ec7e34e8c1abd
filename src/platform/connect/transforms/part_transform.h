// What the transforms of a key or a value share.
//
// A transform treats a datum with a schema and one without separately. For a schema it prepares a plan once, so a
// record costs one copy of the array of its fields.
#pragma once

#include "platform/connect/converters/datum.h"

namespace millrace::connect::transforms {

using namespace converters;

/// A transform that has the variants $Key and $Value.
class PartTransform : public Transform {
 public:
  Result<bool> apply(Record& record, Arena& arena) final {
    TRY(change(record.*part_, record, arena));
    return true;
  }

  /// Called once, before apply().
  void attach(Datum Record::* part, Context& context, bool replace_null) {
    part_ = part;
    context_ = &context;
    replace_null_ = replace_null;
  }
  /// Reads the options, after attach(). Error: wrong_setting().
  virtual Status configure(const service::Options& options) = 0;

 protected:
  virtual Status change(Datum& datum, Record& record, Arena& arena) = 0;

  Context& context() const { return *context_; }
  Datum part_of(const Record& record) const { return record.*part_; }
  Schemas& schemas() const { return context_->schemas(); }
  /// A field of a struct whose schema may be optional, with regard to replace.null.with.default.
  Value field_of(const Schema& schema, Value record, size_t index) const {
    return or_default(*required(schema).fields[index].schema, record[index], replace_null_);
  }
  /// All fields in the arena, followed by `more` nulls.
  std::span<Value> fields_of(const Datum& datum, Arena& arena, size_t more = 0) const;
  /// These fields as a new struct.
  Value select(const Datum& datum, std::span<const size_t> indexes, Arena& arena) const;

 private:
  Datum Record::* part_ = nullptr;
  Context* context_ = nullptr;
  bool replace_null_ = false;
};

using NewPartTransform = std::unique_ptr<PartTransform> (*)();
template <class T>
std::unique_ptr<PartTransform> new_part_transform() {
  return std::make_unique<T>();
}

template <class T, class Base = Transform>
Result<std::unique_ptr<Base>> make_configured(const service::Options& options, Context& context) {
  auto made = std::make_unique<T>();
  TRY(made->configure(options, context));
  return {std::move(made)};
}

/// The package of the community's kafka-connect-transform-common.
inline constexpr std::string_view kCommunityPackage =
    "com.github.jcustenborder.kafka.connect.transform.common";

/// Adds `name`$Key and `name`$Value. ValueToKey has no variants.
void add_part_transform(Plugins& plugins, std::string_view name, std::string summary,
                        service::OptionTable options, NewPartTransform make,
                        std::string_view package = "org.apache.kafka.connect.transforms");

/// Error: the schema is not a struct's.
Result<const Schema*> struct_of(const Schema& schema);
/// Error: the struct has no such field.
Result<size_t> index_of(const Schema& record, std::string_view name);
/// A schema with the type, name, version, documentation and parameters of `schema`, but no fields and no default.
Schema basics_of(const Schema& schema);
/// Error: the struct has such a field already.
Status add_field(Schema& record, std::string_view name, const Schema* type);

/// An object without a schema that is being changed. Its entries keep their order.
class MapEditor {
 public:
  /// With room for `more` entries. Error: the value is no map.
  static Result<MapEditor> copy(Value map, size_t more, Arena& arena);
  /// Empty, with room for so many entries.
  MapEditor(size_t entries, Arena& arena) : items_(arena.values(2 * entries)) {}

  /// Null if there is no such entry.
  Value get(std::string_view name) const;
  /// Adds or replaces. Of equal names, as JSON can have them, only one is left. `name` is not copied.
  void put(std::string_view name, Value value);
  void remove(std::string_view name);
  /// Does not look for an equal key.
  void append(Value key, Value value) {
    items_[size_++] = key;
    items_[size_++] = value;
  }
  Value value() const { return Value::map(items_.first(size_)); }

 private:
  std::span<Value> items_;
  size_t size_ = 0;
};

/// Error: the value is no map.
Status require_map(Value value);

/// The items of a list of `a:b`. Error: wrong_setting().
Result<Parameters> pairs_of(const service::Options& options, std::string_view key);

// The parts of add_transforms().
void add_field_transforms(Plugins& plugins);
void add_shape_transforms(Plugins& plugins);
void add_type_transforms(Plugins& plugins);
void add_record_transforms(Plugins& plugins);
void add_confluent_transforms(Plugins& plugins);
void add_content_filter(Plugins& plugins);
void add_change_event_transforms(Plugins& plugins);
void add_outbox_router(Plugins& plugins);

}  // namespace millrace::connect::transforms
