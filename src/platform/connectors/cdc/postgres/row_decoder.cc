#include "platform/connectors/cdc/postgres/row_decoder.h"

#include <algorithm>
#include <numeric>

#include "platform/connectors/cdc/table.h"

namespace millrace::connectors::cdc::postgres {
namespace {

auto key_size(const std::vector<CatalogColumn>& columns) {
  return std::ranges::count_if(columns, [](const CatalogColumn& column) { return column.primary_rank != 0; });
}

}  // namespace

Status RowDecoder::prepare_stream(const RelationMessage& relation, const TableName& name, Oid table) {
  name_ = name;
  TRY_ASSIGN(std::vector<CatalogColumn> today, environment_.catalog.columns(table));
  prefer_identity_index(today);
  const auto place_today = [&](size_t cell) {
    return std::ranges::find(today, relation.columns[cell].name, &CatalogColumn::name);
  };
  std::vector<size_t> cells(relation.columns.size());
  std::iota(cells.begin(), cells.end(), 0);
  if (table != relation.oid) std::ranges::stable_sort(cells, {}, place_today);

  // The flags are the key at that position of the log. Only with FULL, NOTHING or a deferrable key do they say nothing.
  const bool is_immediate = std::ranges::none_of(today, &CatalogColumn::is_deferrable);
  const bool is_flagged =
      relation.identity == 'i' ||
      (relation.identity == 'd' &&
       (is_immediate || std::ranges::any_of(relation.columns, &RelationMessage::Column::is_identity)));
  std::vector<CatalogColumn> described;
  bool is_todays_key = true;
  for (const size_t cell : cells) {
    const RelationMessage::Column& logged = relation.columns[cell];
    const auto found = place_today(cell);
    const bool is_same =
        found != today.end() && found->type == logged.type && found->modifier == logged.modifier;
    CatalogColumn& column =
        described.emplace_back(is_same ? *found : CatalogColumn{logged.name, logged.type, logged.modifier});
    column.primary_rank = found != today.end() ? found->primary_rank : 0;
    all_columns_.push_back({logged.name, found != today.end() ? found->id_in(table) : 0});
    column.is_required |= is_flagged && logged.is_identity;
    is_todays_key &= !is_flagged || logged.is_identity == (column.primary_rank != 0);
  }
  // A renamed column keeps its place, and a new one comes last.
  size_t place = 0;
  for (const CatalogColumn& column : today) {
    const bool is_logged =
        std::ranges::contains(relation.columns, column.name, &RelationMessage::Column::name);
    if (!is_logged && !column.is_streamed) {
      all_columns_.push_back({column.name, column.id_in(table)});
      continue;
    }
    has_renamed_column_ |= !is_logged && place < cells.size() && place_today(cells[place]) == today.end();
    ++place;
  }
  // A key column that was added since is not in the log's relation.
  if (key_size(described) != key_size(today)) is_todays_key = false;
  for (size_t i = 0; !is_todays_key && i < cells.size(); ++i)
    described[i].primary_rank = is_flagged && relation.columns[cells[i]].is_identity ? 1 : 0;
  // Neither the log nor the catalog has the key of a table that was dropped, or whose key was renamed.
  if (relation.identity == 'f' && (today.empty() || !is_todays_key)) {
    TRY_ASSIGN(const std::vector<bool> is_key, environment_.followed.key_flags(name, relation));
    for (size_t i = 0; !is_key.empty() && i < cells.size(); ++i) {
      described[i].primary_rank = is_key[cells[i]] ? 1 : 0;
      described[i].is_required |= is_key[cells[i]];
    }
  }
  return prepare(std::move(described), cells);
}

Status RowDecoder::prepare_scan(const TableName& name, Oid table) {
  name_ = name;
  TRY_ASSIGN(std::vector<CatalogColumn> described, environment_.catalog.columns(table));
  prefer_identity_index(described);
  for (CatalogColumn& column : described) {
    column.is_streamed |= environment_.settings.reads_unpublished_columns;
    all_columns_.push_back({column.name, column.id_in(table)});
  }
  const CatalogTable* listed = environment_.publication.find(table);
  const bool has_column_list = listed != nullptr && listed->has_column_list;
  for (const CatalogColumn& column : described) {
    if (column.is_streamed ||
        (column.primary_rank == 0 && !environment_.events.captures_column(name, column.name)))
      continue;
    if (column.primary_rank != 0)
      return Error(
          ErrorCode::invalid_config,
          fmt::format(
              "the key of {} has the column {}, which the server does not publish. Publish it, which needs "
              "PostgreSQL 18 for a generated column, or exclude the table",
              name.text(), column.name));
    if (column.is_generated && !has_column_list)
      return Error(
          ErrorCode::invalid_config,
          fmt::format("the records would lack the generated column {}.{}, because the server does not "
                      "publish it. Add it to column.exclude.list. PostgreSQL 18 can publish a stored "
                      "one, with the publication's option publish_generated_columns",
                      name.text(), column.name));
    environment_.warn_once(fmt::format("column {}.{} is left out, because the server does not publish it",
                                       name.text(), column.name));
  }
  std::erase_if(described, [](const CatalogColumn& column) { return !column.is_streamed; });
  TRY(prepare(described, std::vector<size_t>(described.size())));
  return environment_.settings.streams ? check_identity(table) : Status();
}

Status RowDecoder::check_identity(Oid table) const {
  const Publication& publication = environment_.publication;
  const std::string& skipped = environment_.settings.skipped_operations;
  if (publication.find(table) == nullptr || (skipped.contains('u') && skipped.contains('d'))) return {};
  for (const size_t i : this->table()->key_columns) {
    if (std::ranges::contains(key_, i)) continue;
    for (const Oid leaf : publication.leaves(table)) {
      if (publication.find(leaf)->identity == 'f') continue;
      return Error(
          ErrorCode::invalid_config,
          fmt::format("message.key.columns names {}.{}, but the log does not have its old values, so a "
                      "delete would have no key. Run: ALTER TABLE {} REPLICA IDENTITY FULL;",
                      name_.text(), columns_[i].name,
                      environment_.catalog.session().quoted(publication.find(leaf)->name)));
    }
  }
  return {};
}

Status RowDecoder::prepare(std::vector<CatalogColumn> described, const std::vector<size_t>& cells) {
  const Settings& settings = environment_.settings;
  Catalog& catalog = environment_.catalog;
  const Events& events = environment_.events;
  std::vector<Oid> oids;
  for (const CatalogColumn& column : described) oids.push_back(column.type);
  TRY_ASSIGN(const CatalogTypes types, catalog.types(oids));
  std::multimap<int, size_t> ranks;
  for (size_t i = 0; i < described.size(); ++i) {
    const CatalogColumn& source = described[i];
    if (source.primary_rank == 0 && !events.captures_column(name_, source.name)) continue;
    std::optional<ColumnType> type =
        ColumnType::of(source.type, source.modifier, types, settings, events.types());
    if (!type && source.primary_rank != 0) type = ColumnType::of(0, -1, {}, settings, events.types());
    if (!type) continue;
    type->format.money_digits = catalog.money_digits();
    if (type->enumeration != 0) {
      TRY_ASSIGN(type->labels, catalog.labels(type->enumeration));
    }
    if (source.primary_rank != 0) ranks.emplace(source.primary_rank, columns_.size());
    Column column{
        .name = source.name,
        .cell = cells[i],
        .type = *type,
        .is_required = source.is_required && !type->schema(events.types())->nullable(),
        .default_value = type->default_of(source.default_expression, constants_),
        .default_xid = source.default_xid,
        .placeholder = type->placeholder(settings.placeholder, constants_),
        .is_deferrable = source.primary_rank != 0 ? source.is_deferrable : source.is_in_deferrable_key};
    if (source.is_required)
      column.absent = column.default_value.is_null() ? type->zero(constants_) : column.default_value;
    if (source.default_expression.starts_with("nextval(") && column.type.name.starts_with("INT"))
      column.type.name = column.type.name == "INT2"   ? "SMALLSERIAL"
                         : column.type.name == "INT8" ? "BIGSERIAL"
                                                      : "SERIAL";
    columns_.push_back(std::move(column));
  }
  for (const auto& [rank, index] : ranks) key_.push_back(index);
  return publish_shape();
}

Status RowDecoder::publish_shape() {
  const TypeModes& modes = environment_.events.types();
  TableShape shape{.name = name_, .columns = {}, .key = key_, .all_columns = all_columns_};
  for (const Column& column : columns_)
    shape.columns.push_back(
        {column.name, modes.field(column.type.schema(modes), !column.is_required, column.default_value),
         column.type.name, column.type.length, column.type.scale});
  TRY_ASSIGN(auto prepared, environment_.events.prepare(std::move(shape)));
  tables_.push_back(std::move(prepared));
  return {};
}

Result<Value> RowDecoder::decode(size_t index, std::optional<std::string_view> text, uint32_t xid,
                                 Arena& arena) {
  Column& column = columns_[index];
  Result<Value> value = text ? decode_text(column.type.format, *text, arena) : Value();
  if (!value.ok())
    return Error(value.code(),
                 fmt::format("column {}.{}: {}", name_.text(), column.name, value.error().message));
  if (value->is_null()) {
    if (column.is_required || !column.default_value.is_null()) TRY(admit_null(column, xid));
  } else if (column.type.enumeration != 0) {
    TRY(admit_labels(column, *value));
  }
  return value;
}

Result<Value> RowDecoder::decode_cell(size_t index, database::Cell cell, Arena& arena) {
  const TextFormat& format = columns_[index].type.format;
  // The driver has decoded it.
  if (cell && format.syntax == Syntax::bytea && !format.is_array)
    return format.form.apply(arena.bytes(as_bytes(*cell)), arena);
  return decode(index, cell, 0, arena);
}

/// A converter would put the default in the place of null, so a default that the row did not have must go, too.
Status RowDecoder::admit_null(Column& column, uint32_t xid) {
  if (!column.is_required && (xid == 0 || precedes(column.default_xid, xid))) return {};
  column.is_required = false;
  column.default_value = column.absent = Value();
  return publish_shape();
}

Status RowDecoder::admit_labels(Column& column, Value value) {
  ColumnType& type = column.type;
  for (const Value label : type.format.is_array ? value.items() : std::span<const Value>(&value, 1)) {
    if (label.is_null() ? type.has_optional_elements : std::ranges::contains(type.labels, label.as_string()))
      continue;
    if (label.is_null()) {
      type.has_optional_elements = true;
    } else {
      // The log announces no ALTER TYPE. A label that is still missing has been renamed since.
      TRY_ASSIGN(std::vector<std::string> labels, environment_.catalog.labels(type.enumeration));
      type.labels.emplace_back(label.as_string());
      for (const std::string& known : type.labels) {
        if (!std::ranges::contains(labels, known)) labels.push_back(known);
      }
      type.labels = std::move(labels);
    }
    TRY(publish_shape());
  }
  return {};
}

}  // namespace millrace::connectors::cdc::postgres
