#include "platform/connectors/s3/format.h"

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/connectors/formats/avro_file.h"
#include "platform/connectors/formats/deflate.h"
#include "platform/connectors/parquet/writer.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/parser.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/writer.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

using connect::Datum;
namespace converters = connect::converters;

/// So much is compressed at once. No compressor keeps a state, which would take 256 KiB for each open object.
constexpr size_t kBlockBytes = 256 << 10;

Error no_schema(std::string_view format) {
  return {ErrorCode::invalid_record,
          fmt::format("{} needs a schema: use a converter that has schemas", format)};
}

// --- JSON and bytes ---

class PlainFile final : public File {
 public:
  explicit PlainFile(const std::string& staged) : staged_(staged) {}
  Status add_staged() override {
    ready += staged_;
    return {};
  }
  Status drain() override { return {}; }
  Status finish() override { return {}; }
  size_t buffered_bytes() const override { return 0; }

 private:
  const std::string& staged_;
};

/// One member of RFC 1952, because some readers stop after the first.
class GzipFile final : public File {
 public:
  GzipFile(const std::string& staged, int level) : staged_(staged), level_(level) {
    ready.assign("\x1f\x8b\x08\0\0\0\0\0\0\xff", 10);
  }
  Status add_staged() override {
    block_ += staged_;
    return block_.size() >= kBlockBytes ? drain() : Status();
  }
  Status drain() override { return block_.empty() ? Status() : compress(false); }
  Status finish() override {
    TRY(compress(true));
    for (const uint32_t number : {crc_, size_}) {
      for (int shift = 0; shift < 32; shift += 8) ready += static_cast<char>(number >> shift);
    }
    return {};
  }
  size_t buffered_bytes() const override { return block_.capacity(); }

 private:
  Status compress(bool last) {
    const std::string block = std::move(block_);
    block_.clear();
    crc_ = crc32_of(block, crc_);
    size_ += static_cast<uint32_t>(block.size());
    return append_deflated(block, level_, last, ready);
  }

  const std::string& staged_;
  int level_;
  std::string block_;
  uint32_t crc_ = 0;
  uint32_t size_ = 0;
};

class Base64DecimalWriter final : public serde::JsonWriter {
 public:
  using JsonWriter::JsonWriter;

 private:
  Status write_binary(const serde::Schema& schema, serde::Value value) override {
    // Without a schema, a reader would not know the scale.
    if (schema.logical != serde::Logical::decimal) return JsonWriter::write_binary(schema, value);
    serde::Arena arena;
    TRY_ASSIGN(value,
               serde::fit_decimal({.type = schema.type, .logical = schema.logical, .scale = schema.scale},
                                  value, arena));
    out_ += '"' + security::to_base64(serde::decimal_to_bytes(value, arena)) + '"';
    return {};
  }
};

std::string without_escapes(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const size_t escape =
        text[i] == '\\' && i + 1 < text.size() ? std::string_view("nrt\\").find(text[i + 1]) : 4;
    out += escape < 4 ? "\n\r\t\\"[escape] : text[i];
    if (escape < 4) ++i;
  }
  return out;
}

class LineFormat final : public Format {
 public:
  /// `name` is json, bytearray or string.
  LineFormat(const service::Options& options, const std::string& prefix, std::string_view name)
      : json_(name == "json"),
        gzip_(options.text(prefix + "compression.type") == "gzip"),
        base64_decimals_(options.text("json.decimal.format") == "BASE64"),
        level_(static_cast<int>(options.number(prefix + "compression.level"))),
        extension_(json_              ? ".json"
                   : name == "string" ? ".txt"
                                      : options.text("format.bytearray.extension")),
        separator_(name != "bytearray" ? "\n" : without_escapes(options.text("format.bytearray.separator"))) {
  }

  std::string extension() const override { return extension_ + (gzip_ ? ".gz" : ""); }
  bool has_schema() const override { return false; }
  Status stage(Datum datum) override {
    staged_.clear();
    if (json_) {
      const serde::Schema& schema = datum.schema != nullptr && !datum.value.is_null() ? *datum.schema : any_;
      TRY(base64_decimals_ ? Base64DecimalWriter(staged_).write(schema, datum.value)
                           : serde::JsonWriter(staged_).write(schema, datum.value));
    } else if (datum.value.kind() == serde::Kind::bytes || datum.value.kind() == serde::Kind::string) {
      staged_ = datum.value.as_string();
    } else if (!datum.value.is_null()) {
      return Error(ErrorCode::invalid_record,
                   "ByteArrayFormat and StringFormat need the ByteArrayConverter or the StringConverter");
    }
    staged_ += separator_;
    return {};
  }
  std::unique_ptr<File> new_file() override {
    if (gzip_) return std::make_unique<GzipFile>(staged_, level_);
    return std::make_unique<PlainFile>(staged_);
  }

 private:
  const bool json_;
  const bool gzip_;
  const bool base64_decimals_;
  const int level_;
  const std::string extension_;
  const std::string separator_;
  const serde::Schema any_{.type = serde::Type::any};
  std::string staged_;
};

// --- Avro ---

/// For one such value, readers refuse the whole file or round the number. Error: invalid_record.
Status check_readable(const serde::Schema& outer, serde::Value value, serde::Arena& arena) {
  using serde::Kind;
  const Kind kind = value.kind();
  if (kind == Kind::string)
    return is_utf8(value.as_bytes()) ? Status() : converters::bad_record("the text is not UTF-8");
  if (kind == Kind::variant)
    return check_readable(*outer.fields[value.branch()].schema, value.content(), arena);
  const serde::Schema& schema = outer.non_null();
  if (kind == Kind::decimal && (value.is_wide_decimal() ||
                                std::cmp_greater(fmt::format_int(value.unscaled()).size(), schema.precision)))
    TRY(serde::fit_decimal(schema, value, arena));
  if (kind == Kind::integer && schema.logical != serde::Logical::none)
    return parquet::check_time_of_day(schema.logical, value.as_integer());
  if (kind != Kind::record && kind != Kind::array && kind != Kind::map) return {};
  for (size_t i = 0; i < value.items().size(); ++i) {
    if (kind != Kind::record) {
      TRY(check_readable(kind == Kind::map && i % 2 == 0 ? *schema.key : *schema.element, value[i], arena));
    } else if (const Status status = check_readable(*schema.fields[i].schema, value[i], arena); !status) {
      return serde::in_field(schema.fields[i].name, status.error());
    }
  }
  return {};
}

class AvroFormat final : public Format {
 public:
  AvroFormat(const service::Options& options, const std::string& prefix)
      : codec_(options.text("avro.codec")),
        level_(static_cast<int>(options.number(prefix + "compression.level"))),
        style_{.connect_meta_data = options.flag("connect.meta.data"),
               .enhanced = options.flag("enhanced.avro.schema.support"),
               .scrub_invalid_names = true,
               .for_any_reader = true} {}

  std::string extension() const override { return ".avro"; }
  bool has_schema() const override { return true; }
  Status stage(Datum datum) override {
    if (datum.schema == nullptr) return no_schema("AvroFormat");
    TRY_ASSIGN(encoding_, encodings_.find(datum.schema, [&] { return encoding_of(*datum.schema); }));
    staged_.clear();
    arena_.reset();
    TRY_ASSIGN(const serde::Value value, encoding_->mapping.apply(datum.value, arena_));
    TRY(encoding_->encoder->encode(value, staged_));  // this has checked the shape of the value
    return check_readable(*encoding_->document.root, value, arena_);
  }
  std::unique_ptr<File> new_file() override { return std::make_unique<Container>(*this); }

 private:
  struct Encoding {
    std::string text;
    serde::avro::Document document;
    converters::Mapping mapping;
    std::unique_ptr<serde::Encoder> encoder;
  };

  class Container final : public File {
   public:
    explicit Container(AvroFormat& format)
        : staged_(format.staged_), writer_(format.codec_, format.level_, format.codecs_) {
      ready = writer_.header({{"avro.schema", format.encoding_->text}});
    }
    Status add_staged() override { return writer_.add(as_text(staged_), ready); }
    Status drain() override { return writer_.end_block(ready); }
    Status finish() override { return drain(); }
    size_t buffered_bytes() const override { return writer_.buffered_bytes(); }

   private:
    const Bytes& staged_;
    AvroFileWriter writer_;
  };

  Result<Encoding> encoding_of(const serde::Schema& schema) const {
    TRY_ASSIGN(std::string text, converters::export_schema(serde::Format::avro, schema, style_));
    Result<serde::avro::Document> document = serde::avro::parse_document(text);
    if (!document)
      return Error(ErrorCode::invalid_record,
                   "the schema cannot be represented in Avro: " + document.error().message);
    const serde::Schema& root = *document->root;
    TRY_ASSIGN(converters::Mapping mapping, converters::Mapping::compile(schema, root));
    return Encoding{std::move(text), std::move(*document), std::move(mapping),
                    serde::avro::binary_encoder(root)};
  }

  const std::string codec_;
  const int level_;
  const converters::SchemaStyle style_;
  record::Codecs codecs_;
  converters::Plans<Encoding> encodings_;
  Encoding* encoding_ = nullptr;
  serde::Arena arena_;
  Bytes staged_;
};

// --- Parquet ---

class ParquetFormat final : public Format {
 public:
  ParquetFormat(const service::Options& options, std::string column)
      : column_(std::move(column)),
        row_group_bytes_(static_cast<size_t>(options.number("parquet.row.group.bytes"))) {
    if (const Result<record::Codec> codec = record::parse_codec(options.text("parquet.codec")))
      codec_ = *codec;
  }

  std::string extension() const override {
    if (codec_ == record::Codec::none) return ".parquet";
    return fmt::format(".{}.parquet", codec_ == record::Codec::gzip ? "gz" : record::codec_name(codec_));
  }
  bool has_schema() const override { return true; }
  Status stage(Datum datum) override {
    if (datum.schema == nullptr) return no_schema("ParquetFormat");
    if (datum.schema != schema_) TRY(choose_layout(datum.schema));
    arena_.reset();
    return layout_->split(wrapped_ ? arena_.record({datum.value}) : datum.value, arena_, staged_);
  }
  std::unique_ptr<File> new_file() override { return std::make_unique<Table>(*this); }

 private:
  class Table final : public File {
   public:
    explicit Table(ParquetFormat& format)
        : format_(format), writer_(*format.layout_, format.codec_, format.codecs_) {}
    Status add_staged() override {
      TRY(writer_.add(format_.staged_));
      return writer_.row_group_bytes() >= format_.row_group_bytes_ ? drain() : Status();
    }
    Status drain() override { return writer_.end_row_group(ready); }
    Status finish() override { return writer_.finish(ready); }
    size_t buffered_bytes() const override { return writer_.row_group_bytes() + writer_.footer_bytes(); }

   private:
    ParquetFormat& format_;
    parquet::Writer writer_;
  };

  Status choose_layout(const serde::Schema* schema) {
    const bool wrapped = schema->non_null().type != serde::Type::record;
    auto found = layouts_.find(schema);
    if (found == layouts_.end()) {
      const serde::Schema* row = &schema->non_null();
      if (wrapped) row = wrappers_.record("", {{column_, schema}});
      found = layouts_.emplace(schema, parquet::Layout::of(*row)).first;
    }
    if (!found->second) return found->second.error();
    schema_ = schema;
    layout_ = &*found->second;
    wrapped_ = wrapped;
    return {};
  }

  const std::string column_;
  const size_t row_group_bytes_;
  record::Codec codec_ = record::Codec::none;
  record::Codecs codecs_;
  serde::SchemaPool wrappers_;
  std::unordered_map<const serde::Schema*, Result<parquet::Layout>> layouts_;  // bounded by Schemas::full()
  // Of the staged datum.
  const serde::Schema* schema_ = nullptr;
  const parquet::Layout* layout_ = nullptr;
  bool wrapped_ = false;
  serde::Arena arena_;
  std::vector<parquet::Cell> staged_;
};

}  // namespace

std::string short_class_name(std::string_view name, std::string_view suffix) {
  std::string last = lower_case(name.substr(name.find_last_of(".$") + 1));
  if (last.ends_with(suffix)) last.resize(last.size() - suffix.size());
  return last;
}

Result<std::unique_ptr<Format>> make_format(const service::Options& options, const std::string& prefix,
                                            std::string_view key, std::string column) {
  const std::string name = short_class_name(options.text(key), "format");
  std::unique_ptr<Format> format;
  if (name == "json" || ((name == "bytearray" || name == "string") && column != "headers")) {
    format = std::make_unique<LineFormat>(options, prefix, name);
  } else if (name == "avro") {
    format = std::make_unique<AvroFormat>(options, prefix);
  } else if (name == "parquet") {
    format = std::make_unique<ParquetFormat>(options, std::move(column));
  } else {
    return connect::wrong_setting(
        key, "expected JsonFormat, AvroFormat, ParquetFormat or, except for headers, ByteArrayFormat");
  }
  return format;
}

}  // namespace millrace::connectors::s3
