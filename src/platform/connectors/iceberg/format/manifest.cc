// The numbers from 0 to 519 in this file are the field ids that the specification gives.
#include "platform/connectors/iceberg/format/manifest.h"

#include <fmt/format.h>

#include "base/binary/byte_reader.h"
#include "base/strings/text.h"
#include "platform/connect/api/names.h"
#include "platform/connectors/parquet/encoding.h"

namespace millrace::connectors::iceberg {
namespace {

using serde::Value;

enum EntryStatus : uint8_t { kExisting, kAdded, kDeleted };

/// A map from column ids, as an array of pairs. The id of the value follows that of the key.
struct MetricsMap {
  std::string_view name;
  int64_t id;
  int64_t key_id;
};
constexpr MetricsMap kCountMaps[] = {
    {"column_sizes", 108, 117}, {"value_counts", 109, 119}, {"null_value_counts", 110, 121}};
constexpr MetricsMap kBoundMaps[] = {{"lower_bounds", 125, 126}, {"upper_bounds", 128, 129}};

constexpr std::string_view kListSchema = R"({"type":"record","name":"manifest_file","fields":[
{"name":"manifest_path","type":"string","field-id":500},
{"name":"manifest_length","type":"long","field-id":501},
{"name":"partition_spec_id","type":"int","field-id":502},
{"name":"content","type":"int","field-id":517},
{"name":"sequence_number","type":"long","field-id":515},
{"name":"min_sequence_number","type":"long","field-id":516},
{"name":"added_snapshot_id","type":"long","field-id":503},
{"name":"added_files_count","type":"int","field-id":504},
{"name":"existing_files_count","type":"int","field-id":505},
{"name":"deleted_files_count","type":"int","field-id":506},
{"name":"added_rows_count","type":"long","field-id":512},
{"name":"existing_rows_count","type":"long","field-id":513},
{"name":"deleted_rows_count","type":"long","field-id":514},
{"name":"partitions","default":null,"field-id":507,"type":["null",{"type":"array","element-id":508,"items":
 {"type":"record","name":"r508","fields":[
  {"name":"contains_null","type":"boolean","field-id":509},
  {"name":"contains_nan","type":["null","boolean"],"default":null,"field-id":518},
  {"name":"lower_bound","type":["null","bytes"],"default":null,"field-id":510},
  {"name":"upper_bound","type":["null","bytes"],"default":null,"field-id":511}]}}]}]})";

constexpr std::string_view kEntrySchema = R"({{"type":"record","name":"manifest_entry","fields":[
{{"name":"status","type":"int","field-id":0}},
{{"name":"snapshot_id","type":["null","long"],"default":null,"field-id":1}},
{{"name":"sequence_number","type":["null","long"],"default":null,"field-id":3}},
{{"name":"file_sequence_number","type":["null","long"],"default":null,"field-id":4}},
{{"name":"data_file","field-id":2,"type":{{"type":"record","name":"r2","fields":[
 {{"name":"content","type":"int","field-id":134}},
 {{"name":"file_path","type":"string","field-id":100}},
 {{"name":"file_format","type":"string","field-id":101}},
 {{"name":"partition","type":{{"type":"record","name":"r102","fields":[{}]}},"field-id":102}},
 {{"name":"record_count","type":"long","field-id":103}},
 {{"name":"file_size_in_bytes","type":"long","field-id":104}},{}]}}}}]}})";

std::string optional_field(std::string_view name, int64_t id, std::string_view type) {
  return fmt::format(R"({{"name":"{}","type":["null",{}],"default":null,"field-id":{}}})", name, type, id);
}

std::string map_field(const MetricsMap& map, std::string_view type) {
  return optional_field(
      map.name, map.id,
      fmt::format(
          R"({{"type":"array","logicalType":"map","items":{{"type":"record","name":"k{0}_v{1}","fields":[)"
          R"({{"name":"key","type":"int","field-id":{0}}},{{"name":"value","type":"{2}","field-id":{1}}}]}}}})",
          map.key_id, map.key_id + 1, type));
}

std::string avro_type(Type type) {
  if (type == Type::date) return R"({"type":"int","logicalType":"date"})";
  if (type == Type::time) return R"({"type":"long","logicalType":"time-micros"})";
  if (type == Type::timestamp || type == Type::timestamptz)
    return fmt::format(R"({{"type":"long","logicalType":"timestamp-micros","adjust-to-utc":{}}})",
                       type == Type::timestamptz);
  return fmt::format("\"{}\"", type == Type::binary ? "bytes" : Field{.type = type}.type_name());
}

std::string entry_schema(const PartitionSpec& spec) {
  std::vector<std::string> partition, maps;
  for (const PartitionField& field : spec.fields) {
    std::string name = connect::adjusted_name(field.name, "avro", false);
    if (name != field.name) name += fmt::format("_{}", field.id);
    partition.push_back(optional_field(name, field.id, avro_type(field.result)));
  }
  for (const MetricsMap& map : kCountMaps) maps.push_back(map_field(map, "long"));
  for (const MetricsMap& map : kBoundMaps) maps.push_back(map_field(map, "bytes"));
  return fmt::format(kEntrySchema, fmt::join(partition, ","), fmt::join(maps, ","));
}

/// Of a union of null and the value's type.
void append_optional(Value value, std::string& out) {
  append_partition_value(value, out);
}

void append_optional_array(size_t count, std::string_view items, std::string& out) {
  append_optional(Value::integer(static_cast<int64_t>(count)), out);
  if (count > 0) out.append(items) += '\0';
}

/// A value of a file whose schema can be any. What is absent or has another type is null or empty.
struct Element {
  const serde::Schema* schema = nullptr;
  Value value{};

  Element operator[](int64_t id) const {
    if (value.kind() != serde::Kind::record) return {};
    const std::string text = std::to_string(id);
    const std::vector<serde::Field>& fields = schema->non_null().fields;
    for (size_t i = 0; i < fields.size(); ++i) {
      const std::string* found = serde::find_property(fields[i].properties, "field-id");
      if (found != nullptr && *found == text) return {fields[i].schema, value[i]};
    }
    return {};
  }
  std::vector<Element> items() const {
    std::vector<Element> out;
    if (value.kind() != serde::Kind::array) return out;
    for (const Value item : value.items()) out.push_back({schema->non_null().element, item});
    return out;
  }
  Value only(serde::Kind kind) const { return value.kind() == kind ? value : Value(); }
  int64_t number(int64_t otherwise) const {
    return value.kind() == serde::Kind::integer ? value.as_integer() : otherwise;
  }
  std::optional<std::string> text() const {
    if (value.kind() != serde::Kind::string && value.kind() != serde::Kind::bytes) return std::nullopt;
    return std::string(value.as_string());
  }
};

Status read_elements(Storage& storage, const std::string& location,
                     const std::function<Status(Element)>& visit) {
  TRY_ASSIGN(const std::string bytes, storage.read(location));
  const Status read = read_avro_file(
      bytes, [&](const serde::Schema& schema, Value value) { return visit({&schema, value}); });
  return read ? read
              : Error(read.code(), fmt::format("{}: {}", bounded_text(location), read.error().message));
}

Result<Manifest> manifest_of(Element entry) {
  Manifest manifest{entry[500].text().value_or(""),
                    entry[501].number(-1),
                    entry[502].number(-1),
                    entry[517].number(0) == 0 ? Content::data : Content::position_deletes,
                    entry[515].number(0),
                    entry[516].number(0),
                    entry[503].number(-1),
                    {entry[504].number(-1), entry[505].number(-1), entry[506].number(-1)},
                    {entry[512].number(-1), entry[513].number(-1), entry[514].number(-1)}};
  if (std::min({manifest.bytes, manifest.spec_id, std::ranges::min(manifest.files),
                std::ranges::min(manifest.rows)}) < 0 ||
      entry[519].text())
    return bad_metadata("a manifest has no counts, or is encrypted");
  std::string items;
  const std::vector<Element> summaries = entry[507].items();
  for (const Element summary : summaries) {
    items += static_cast<char>(summary[509].value != Value::boolean(false));
    append_optional(summary[518].only(serde::Kind::boolean), items);
    for (const int64_t id : {510, 511}) append_optional(summary[id].only(serde::Kind::bytes), items);
  }
  entry[507].value.is_null() ? append_optional({}, manifest.summaries)
                             : append_optional_array(summaries.size(), items, manifest.summaries);
  return manifest;
}

bool has_bytes(Type type) {
  return type == Type::string || type == Type::binary;
}

}  // namespace

Result<std::vector<Manifest>> read_manifest_list(Storage& storage, const Snapshot& snapshot) {
  std::vector<Manifest> manifests;
  const auto keep = [&](Element entry) -> Status {
    TRY_ASSIGN(manifests.emplace_back(), manifest_of(entry));
    return {};
  };
  TRY(read_elements(storage, snapshot.manifest_list, keep));
  return manifests;
}

Status write_manifest_list(Storage& storage, const Snapshot& snapshot, int64_t sequence,
                           std::span<const Manifest> manifests) {
  record::Codecs codecs;
  AvroFileWriter writer("deflate", -1, codecs);
  std::string bytes =
      writer.header({{"avro.schema", std::string(kListSchema)},
                     {"format-version", "2"},
                     {"snapshot-id", std::to_string(snapshot.id)},
                     {"parent-snapshot-id", snapshot.parent ? std::to_string(*snapshot.parent) : "null"},
                     {"sequence-number", std::to_string(sequence)}});
  for (const Manifest& manifest : manifests) {
    std::string entry;
    append_avro_bytes(manifest.location, entry);
    for (const int64_t number : {manifest.bytes, manifest.spec_id, static_cast<int64_t>(manifest.content),
                                 manifest.sequence, manifest.sequence_min, manifest.snapshot})
      append_avro_long(number, entry);
    for (const int64_t count : manifest.files) append_avro_long(count, entry);
    for (const int64_t count : manifest.rows) append_avro_long(count, entry);
    TRY(writer.add(entry + manifest.summaries, bytes));
  }
  TRY(writer.end_block(bytes));
  return storage.write(snapshot.manifest_list, std::move(bytes));
}

Status read_manifest(Storage& storage, const Manifest& manifest,
                     const std::function<Status(DataFile&)>& visit) {
  int64_t count = 0;
  const Status read = read_elements(storage, manifest.location, [&](Element entry) -> Status {
    if (entry[0].number(kExisting) == kDeleted) return {};
    ++count;
    const Element facts = entry[2];
    DataFile file{.content = static_cast<Content>(facts[134].number(0)),
                  .location = facts[100].text().value_or(""),
                  .spec_id = manifest.spec_id,
                  .rows = facts[103].number(-1),
                  .bytes = facts[104].number(-1),
                  .snapshot = entry[1].number(manifest.snapshot),
                  .sequence = entry[3].number(manifest.sequence)};
    if (file.rows < 0 || file.rows > INT32_MAX || file.bytes < 0)
      return bad_metadata("the size of a file is missing or out of range");
    if (const Value partition = facts[102].only(serde::Kind::record); !partition.is_null()) {
      for (const Value value : partition.items()) append_partition_value(value, file.partition);
    }
    for (size_t i = 0; i < std::size(kCountMaps); ++i) {
      const auto& [name, id, key] = kCountMaps[i];
      for (const Element pair : facts[id].items())
        file.columns[pair[key].number(0)].counts[i] = pair[key + 1].number(0);
    }
    for (size_t i = 0; i < std::size(kBoundMaps); ++i) {
      const auto& [name, id, key] = kBoundMaps[i];
      for (const Element pair : facts[id].items())
        file.columns[pair[key].number(0)].bounds[i] = pair[key + 1].text();
    }
    return visit(file);
  });
  TRY(read);
  // An Avro file that is cut after a block is still valid. A merge or an expiry would then lose the other files.
  if (count - manifest.files[0] >= manifest.files[1]) return {};
  return bad_metadata(fmt::format("{} has fewer files than its list says", bounded_text(manifest.location)));
}

ManifestWriter::ManifestWriter(Manifest manifest, PartitionSpec spec, const Metadata& table)
    : manifest_(std::move(manifest)),
      spec_(std::move(spec)),
      ranges_(spec_.fields.size()),
      writer_("deflate", -1, codecs_) {
  manifest_.spec_id = spec_.id;
  manifest_.sequence_min = manifest_.sequence;
  bytes_ = writer_.header({{"avro.schema", entry_schema(spec_)},
                           {"format-version", "2"},
                           {"schema", print_schema(table.row, table.schema_id)},
                           {"schema-id", std::to_string(table.schema_id)},
                           {"partition-spec", spec_.print_fields()},
                           {"partition-spec-id", std::to_string(spec_.id)},
                           {"content", manifest_.content == Content::data ? "data" : "deletes"}});
}

Status ManifestWriter::add(const DataFile& file) {
  ByteReader partition{file.partition};
  for (size_t i = 0; i < ranges_.size(); ++i) {
    Range& range = ranges_[i];
    if (partition.varint() == 0) {
      range.has_null = true;
      continue;
    }
    const Type type = spec_.fields[i].result;
    std::pair<int64_t, std::string> value{
        type == Type::boolean ? partition.varint() != 0 : partition.signed_varint(), ""};
    if (has_bytes(type)) value = {0, std::string(partition.text(static_cast<uint64_t>(value.first)))};
    if (!range.lower || value < *range.lower) range.lower = value;
    if (!range.upper || value > *range.upper) range.upper = value;
  }
  if (!partition.ok() || !partition.at_end())
    return bad_metadata("the partition of a file does not fit its spec");
  const bool added = file.snapshot == manifest_.snapshot;
  ++manifest_.files[added ? 0 : 1];
  manifest_.rows[added ? 0 : 1] += file.rows;
  if (!added) manifest_.sequence_min = std::min(manifest_.sequence_min, file.sequence);

  std::string entry;
  append_avro_long(added ? kAdded : kExisting, entry);
  const Value sequence = added ? Value() : Value::integer(file.sequence);  // null inherits the manifest's
  for (const Value value : {Value::integer(file.snapshot), sequence, sequence}) append_optional(value, entry);
  append_avro_long(static_cast<int64_t>(file.content), entry);
  append_avro_bytes(file.location, entry);
  append_avro_bytes("PARQUET", entry);
  entry += file.partition;
  append_avro_long(file.rows, entry);
  append_avro_long(file.bytes, entry);
  constexpr size_t kCounts = std::size(kCountMaps);
  for (size_t map = 0; map < kCounts + std::size(kBoundMaps); ++map) {
    std::string pairs;
    size_t count = 0;
    for (const auto& [id, column] : file.columns) {
      if (map < kCounts ? !column.counts[map] : !column.bounds[map - kCounts]) continue;
      ++count;
      append_avro_long(id, pairs);
      map < kCounts ? append_avro_long(*column.counts[map], pairs)
                    : append_avro_bytes(*column.bounds[map - kCounts], pairs);
    }
    append_optional_array(count, pairs, entry);
  }
  return writer_.add(entry, bytes_);
}

Result<Manifest> ManifestWriter::finish(Storage& storage) {
  std::string items;
  for (size_t i = 0; i < ranges_.size(); ++i) {
    const Type type = spec_.fields[i].result;
    const size_t width = has_bytes(type)                             ? 0
                         : type == Type::boolean                     ? 1
                         : type == Type::int32 || type == Type::date ? 4
                                                                     : 8;
    items += static_cast<char>(ranges_[i].has_null);
    append_optional(Value::boolean(false), items);
    for (const auto& bound : {ranges_[i].lower, ranges_[i].upper})
      append_optional(
          bound ? Value::string(parquet::plain_of(bound->first).substr(0, width) + bound->second) : Value(),
          items);
  }
  append_optional_array(ranges_.size(), items, manifest_.summaries);
  TRY(writer_.end_block(bytes_));
  manifest_.bytes = std::ssize(bytes_);
  TRY(storage.write(manifest_.location, std::move(bytes_)));
  return manifest_;
}

}  // namespace millrace::connectors::iceberg
