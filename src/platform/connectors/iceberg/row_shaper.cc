#include "platform/connectors/iceberg/row_shaper.h"

#include <fmt/ranges.h>
#include "base/strings/text.h"
#include "platform/serde/codec.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::Datum;
using serde::Kind;
using serde::Value;

constexpr size_t kMissingFieldsMax = 100;
constexpr int kEvolutionAttemptsMax = 5;
/// A table keeps each schema that it has had. Well below the size of an answer that Catalog accepts.
constexpr size_t kSchemasBytesMax = 24 << 20;

std::vector<std::string> member_names(Datum object) {
  const connect::Members members(object);
  std::vector<std::string> names;
  for (size_t i = 0; i < members.size(); ++i) names.emplace_back(members[i].name);
  return names;
}

bool has_identifier(const Field& field) {
  return field.identifies || std::ranges::any_of(field.children, has_identifier);
}

/// Iceberg names a nested field by its path with dots. Catalogs refuse a schema in which two are equal.
Status check_paths(const Field& parent, const std::string& prefix, std::set<std::string>& seen) {
  for (const Field& child : parent.children) {
    const std::string path = prefix + child.name;
    if (!seen.insert(path).second)
      return Error(ErrorCode::invalid_record,
                   fmt::format("two columns would have the path {}; rename one field", bounded_text(path)));
    TRY(check_paths(child, path + ".", seen));
  }
  return {};
}

Error no_id(const Field& column) {
  return {ErrorCode::invalid_record, "the record has no value for the id column " + column.name};
}

}  // namespace

Result<std::vector<size_t>> RowShaper::id_positions(const Field& row, const Change& change) const {
  std::vector<size_t> positions;
  for (const Field& column : id_columns_) {
    const auto found = std::ranges::find(row.children, column.id, &Field::id);
    // An int and a long give the same key.
    if (found == row.children.end() || found->scale != column.scale ||
        (found->type != column.type && (column.type != Type::int32 || found->type != Type::int64)))
      return connect::unavailable(
          fmt::format("the id column {} was dropped or has another type", column.name));
    positions.push_back(static_cast<size_t>(found - row.children.begin()));
  }
  if (!positions.empty()) return positions;

  std::vector<std::string> names = settings_.table(table_.name()).id_columns;
  for (const Field& column : names.empty() ? std::span(row.children) : std::span<const Field>()) {
    if (has_identifier(column)) names.push_back(column.name);
  }
  const ErrorCode fault = names.empty() ? ErrorCode::invalid_record : ErrorCode::invalid_config;
  if (names.empty() && settings_.upserts) names = member_names(change.key);
  if (names.empty() && settings_.upserts)
    return Error(fault,
                 "the record's key is not a struct, so the id columns are unknown; set "
                 "iceberg.tables.default-id-columns");
  for (const std::string& name : names) {
    const std::optional<size_t> index = row.find(name, settings_.rules.ignore_case);
    const Type type = index ? row.children[*index].type : Type::structure;
    if (type >= Type::structure || type == Type::float32 || type == Type::float64)
      return Error(fault, fmt::format("the id column {} of {} is missing, nested or a floating-point number",
                                      bounded_text(name), table_.name()));
    positions.push_back(*index);
  }
  return positions;
}

Result<std::shared_ptr<Shape>> RowShaper::make_shape(Field row, PartitionSpec spec,
                                                     const Change& change) const {
  auto shape = std::make_shared<Shape>(Shape{std::move(row), std::move(spec)});
  Result<parquet::Layout> layout = parquet::Layout::of(*file_schema(shape->row, shape->pool));
  if (!layout)
    return table_.exists() && table_.metadata().row == shape->row ? bad_metadata(layout.error().message)
                                                                  : layout.error();
  shape->layout = std::move(*layout);
  if (settings_.upserts) {
    TRY_ASSIGN(shape->id_positions, id_positions(shape->row, change));
  }
  return shape;
}

Status RowShaper::follow_table(const Change& change) {
  if (!table_.exists()) return {};
  const Metadata& metadata = table_.metadata();
  if (!shape_ || shape_->row != metadata.row || shape_->spec.id != metadata.spec_id) {
    TRY_ASSIGN(shape_, make_shape(metadata.row, *metadata.spec(metadata.spec_id), change));
  }
  TRY_ASSIGN(shape_->rules, FileRules::of(settings_.write_properties, metadata.properties));
  if (id_columns_.empty()) {
    for (const size_t position : shape_->id_positions) id_columns_.push_back(shape_->row.children[position]);
  }
  return {};
}

Status RowShaper::fill(Shape& shape, const Change& change) {
  arena_.reset();
  const bool is_schemaless_event = change.is_event && change.row.schema == nullptr;
  source_ = is_schemaless_event ? &shape.schemaless_events : &shape.sources[change.row.schema];
  if (!source_->conversion) {
    ColumnRules rules = settings_.rules;
    rules.numbers_are_ms = rules.numbers_are_ms && !is_schemaless_event;
    source_->conversion.emplace(shape.row, change.row.schema, rules, source_->unknown);
  }
  unknown_ = source_->unknown;
  Value row = change.row.value;
  TRY(source_->conversion->apply(row, arena_, unknown_));
  TRY(shape.layout.split(row, arena_, shaped_.cells));
  shaped_.row = row;
  shaped_.key.clear();
  for (const size_t position : shape.id_positions) {
    if (row[position].is_null()) return no_id(shape.row.children[position]);
    append_key_part(shape.row.children[position].type, row[position], shaped_.key);
  }
  return shape.spec.partition_of(row, arena_, shaped_.partition);
}

Result<const ShapedRow*> RowShaper::shape_row(const Change& change) {
  if (!shape_) TRY(create(change));
  if (!fill(*shape_, change) || !unknown_.empty() || !source_->is_compared) TRY(adapt(change));
  TRY(check_key(change));
  learn_key_types(change, change.row);
  return &shaped_;
}

Status RowShaper::check_key(const Change& change) const {
  const connect::Members fields(change.key);
  const auto is_in_key = [&](const Field& column) { return id_part(change.key, column).has_value(); };
  if (id_columns_.empty() || fields.size() <= id_columns_.size() ||
      !std::ranges::all_of(id_columns_, is_in_key))
    return {};
  return Error(
      ErrorCode::invalid_config,
      fmt::format("the record's key has the fields {}, which is more than the id columns of {}, so different "
                  "rows would replace each other. Name them all in iceberg.tables.default-id-columns, or "
                  "remove the others from the key with the transform ReplaceField$Key",
                  bounded_text(fmt::to_string(fmt::join(member_names(change.key), ", "))), table_.name()));
}

Status RowShaper::adapt(const Change& change) {
  const auto is_news = [this](std::string_view name) {
    return missing_.size() < kMissingFieldsMax && !missing_.contains(name);
  };
  if (settings_.evolves) {
    TRY(evolve(change));
  } else if (std::ranges::any_of(unknown_, is_news)) {  // someone may have added the column
    TRY(table_.refresh());
    TRY(follow_table(change));
  }
  const Status filled = fill(*shape_, change);
  for (const std::string_view name : unknown_) {
    if (is_news(name)) missing_.emplace(name);
  }
  source_->is_compared = true;
  // Without a schema, what the table has not taken has only nulls and empty collections, and so no type yet.
  if (!filled || unknown_.empty() || (settings_.evolves && change.row.schema == nullptr)) return filled;
  return Error(
      ErrorCode::invalid_record,
      fmt::format(
          "{} has no column for the field {}. Add one, remove the field with the transform ReplaceField{}",
          table_.name(), bounded_text(unknown_.front()),
          settings_.evolves ? "" : ", or set iceberg.tables.evolve-schema-enabled=true"));
}

Status RowShaper::try_schema(const Field& row, const PartitionSpec& spec, const Change& change) {
  if (print_schema(row, 0).size() + (table_.exists() ? table_.metadata().schemas_bytes : 0) >
      kSchemasBytesMax)
    return Error(
        ErrorCode::invalid_record,
        "the table's schemas would be too large with another one; give objects whose names vary a map or "
        "string column, and let an engine remove the unused schemas");
  TRY_ASSIGN(const std::shared_ptr<Shape> trial, make_shape(row, spec, change));
  std::set<std::string> paths;
  TRY(check_paths(row, "", paths));
  return fill(*trial, change);
}

Status RowShaper::create(const Change& change) {
  Field row{.required = true};
  widen(row, change.row, settings_.rules);
  int32_t last_id = 0;
  assign_ids(row, last_id);
  TRY_ASSIGN(const std::vector<size_t> positions, id_positions(row, change));
  for (const size_t position : positions)
    row.children[position].identifies = row.children[position].required = true;
  PartitionSpec spec = settings_.table(table_.name()).partitioning;
  TRY(spec.choose_columns(row, settings_.rules.ignore_case));
  TRY(try_schema(row, spec, change));
  TRY(table_.environment().catalog.create(table_.name(), row, spec, settings_.new_properties));
  // The catalog gives the fields other ids, and another task may have been faster.
  TRY(table_.refresh());
  return table_.exists() ? follow_table(change)
                         : connect::unavailable("the catalog does not show the new table " + table_.name());
}

Status RowShaper::evolve(const Change& change) {
  const Metadata& metadata = table_.metadata();
  for (int attempt = 0; attempt < kEvolutionAttemptsMax; ++attempt) {
    TRY(follow_table(change));
    Field row = metadata.row;
    widen(row, change.row, settings_.rules);
    if (row == metadata.row) return {};
    int32_t last_id = metadata.last_column_id;
    assign_ids(row, last_id);
    TRY(try_schema(row, {}, change));
    const Status updated = table_.update(
        fmt::format(R"({{"type":"assert-current-schema-id","current-schema-id":{}}},)"
                    R"({{"type":"assert-last-assigned-field-id","last-assigned-field-id":{}}})",
                    metadata.schema_id, metadata.last_column_id),
        fmt::format(
            R"({{"action":"add-schema","schema":{},"last-column-id":{}}},{{"action":"set-current-schema","schema-id":-1}})",
            print_schema(row, metadata.last_schema_id + 1), last_id));
    TRY(updated.code() == ErrorCode::already_exists || updated.code() == ErrorCode::not_found
            ? table_.refresh()
            : updated);
    if (updated) table_.environment().context.trace().info("changed the schema of {}", table_.name());
  }
  return connect::unavailable("other writers keep changing the schema of " + table_.name());
}

std::optional<Datum> RowShaper::id_part(Datum datum, const Field& column) const {
  if (id_columns_.size() == 1 && datum.value.kind() < Kind::array) return datum;
  std::optional<Datum> part = connect::member_of(datum, column.name);
  if (part || !settings_.rules.ignore_case) return part;
  for (const std::string& name : member_names(datum)) {
    if (lower_case(name) == lower_case(column.name)) part = connect::member_of(datum, name);
  }
  return part;
}

// A later tombstone has only its key.
void RowShaper::learn_key_types(const Change& change, Datum row) {
  for (const Field& column : id_columns_) {
    if (!holds_times(column)) continue;
    if (const std::optional<Datum> part = id_part(change.key, column))
      key_types_.restore(*change.where, {column.name, *part}, row, change.row.value.is_null());
  }
}

Result<std::string> RowShaper::deleted_key(const Change& change) {
  TRY(check_key(change));
  if (!change.before.value.is_null()) {
    learn_key_types(change, change.before);
    if (Result<std::string> key = key_of(change.before)) return key;
  }
  return key_of(change.key, &change);
}

Result<std::string> RowShaper::key_of(Datum datum, const Change* keyed) {
  serde::Arena arena;
  Conversion::Names unused;
  std::string key;
  for (const size_t position : shape_->id_positions) {
    const Field& column = shape_->row.children[position];
    std::optional<Datum> part = id_part(datum, column);
    if (!part || part->value.is_null()) return no_id(column);
    if (keyed != nullptr && holds_times(column)) {
      const auto typed = key_types_.restore(*keyed->where, {column.name, *part}, {}, true);
      if (typed.source == connect::KeyTypes::Source::other_row)
        return Error(ErrorCode::invalid_record, connect::kUnknownKeyUnit);
      part = typed.datum;
    }
    // Bytes would become base64, and so match no row.
    if (column.type == Type::string && datum.value.kind() == Kind::bytes)
      part->value = Value::string(datum.value.as_string());
    if (const Status status =
            Conversion(column, part->schema, settings_.rules, unused).apply(part->value, arena, unused);
        !status)
      return serde::in_field(column.name, status.error());
    append_key_part(column.type, part->value, key);
  }
  return key;
}

}  // namespace millrace::connectors::iceberg
