// The offset is Confluent's: {"task.id": N} has {"task.generation", "current.iteration", "random.seed"}.
#include "platform/connectors/datagen/datagen.h"

#include <nlohmann/json.hpp>

#include "io/text_file.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/connectors/datagen/generator.h"
#include "platform/connectors/datagen/quickstarts.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::datagen {
namespace {

constexpr service::Option kDatagenOptions[] = {
    {.name = "kafka.topic", .required = true, .topic = true, .doc = "Gets the records."},
    {.name = "quickstart",
     .type = service::OptionType::choice,
     .allowed = "ratings,stock_trades,orders,users,pageviews,widgets,sales,stock_movements,network_flows,"
                "application_logs",
     .doc = "A ready schema."},
    {.name = "schema.string",
     .doc = "An alternative to `quickstart`: an Avro schema of a record, with `arg.properties`."},
    {.name = "schema.filename", .doc = "An alternative to `quickstart`: a file with an Avro schema."},
    {.name = "schema.keyfield",
     .doc = "The field that is also the key. A quickstart has one; otherwise keys are null."},
    {.name = "max.interval",
     .type = service::OptionType::number,
     .default_value = "500",
     .min = -1,
     .doc = "Each record follows a random pause of up to this many milliseconds."},
    {.name = "iterations",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = INT64_MAX,
     .doc = "The number of records of each task. A value below 1 means no limit."},
    {.name = "random.seed",
     .type = service::OptionType::number,
     .min = INT64_MIN,
     .max = INT64_MAX,
     .doc = "Makes the records the same in each run."},
};

/// The schema for Quickstart::fields, in which a list in the place of a type is a nested record.
serde::Json avro_record(std::string_view name, const serde::Json& fields) {
  serde::Json out{{"type", "record"}, {"name", name}, {"fields", serde::Json::array()}};
  for (const serde::Json& field : fields) {
    const serde::Json type = field[1].is_array()
                                 ? avro_record(field[0].get<std::string>(), field[1])
                                 : serde::Json{{"type", field[1]}, {"arg.properties", field[2]}};
    out["fields"].push_back({{"name", field[0]}, {"type", type}});
  }
  return out;
}

class DatagenSource final : public connect::SourceTask {
 public:
  DatagenSource(const service::Options& options, connect::Context& context)
      : context_(context),
        topic_(options.text("kafka.topic")),
        partition_(fmt::format(R"({{"task.id":{}}})", context.task())),
        pause_ms_max_(options.number("max.interval")),
        count_(options.number("iterations") < 1 ? INT64_MAX : options.number("iterations")),
        seed_((options.is_set("random.seed") ? options.number("random.seed") : context.wall_ms()) ^
              context.task()),
        int_schema_(context.schemas().primitive(serde::Type::int32)),
        long_schema_(context.schemas().primitive(serde::Type::int64)) {}

  Status read_schema(const service::Options& options) {
    const auto is_given = [&](std::string_view key) { return !options.text(key).empty(); };
    constexpr std::string_view kKeys[] = {"quickstart", "schema.string", "schema.filename"};
    if (std::ranges::count_if(kKeys, is_given) != 1)
      return connect::wrong_setting("quickstart", "set one of quickstart, schema.string and schema.filename");
    const Status compiled = compile(options);
    return compiled.ok()
               ? compiled
               : connect::wrong_setting(*std::ranges::find_if(kKeys, is_given), compiled.error().message);
  }

  Status resume(const connect::SourceContext& context) {
    TRY_ASSIGN(const serde::Json offset, serde::parse_json(context.offset(partition_).value_or("{}")));
    generation_ = std::clamp<int64_t>(serde::integer_member(offset, "task.generation").value_or(-1), -1,
                                      INT32_MAX - 1) +
                  1;
    next_ = std::max<int64_t>(0, serde::integer_member(offset, "current.iteration").value_or(0));
    seed_ = serde::integer_member(offset, "random.seed").value_or(seed_);
    return {};
  }

  Status poll(connect::SourceBatch& batch) override {
    if (count_ != INT64_MAX) batch.lag = std::max<int64_t>(0, count_ - next_);
    context_.set_activity(next_ < count_ ? "generating records"
                                         : "finished: it has written all its iterations");
    if (next_ >= count_ || pause_left_ms_ > 0) {
      const int64_t pause_ms = next_ >= count_ ? kSleepMsMax : std::min(pause_left_ms_, kSleepMsMax);
      context_.sleep(pause_ms);
      pause_left_ms_ -= pause_ms;
      if (next_ >= count_ || pause_left_ms_ > 0) return {};
    }
    // A batch depends only on its offset, so that a restart goes on as if there had been none.
    Random random(static_cast<uint64_t>(seed_));
    do {
      TRY(add_record(random, batch));
    } while (pause_ms_max_ <= 0 && next_ < count_ && batch.records.size() < kBatchRecords);
    if (pause_ms_max_ > 0) pause_left_ms_ = between(random, 0, pause_ms_max_);
    seed_ = static_cast<int64_t>(random() >> 1);
    batch.offsets.push_back(
        {partition_, fmt::format(R"({{"task.generation":{},"current.iteration":{},"random.seed":{}}})",
                                 generation_, next_, seed_)});
    return {};
  }

 private:
  static constexpr int64_t kSleepMsMax = 1'000;
  static constexpr size_t kBatchRecords = 64;  // each may have a megabyte

  Status compile(const service::Options& options) {
    std::string text = options.text("schema.string");
    std::string key_field = options.text("schema.keyfield");
    if (const std::string file = options.text("schema.filename"); !file.empty()) {
      TRY_ASSIGN(const std::string path, context_.allowed_path(file));
      TRY_ASSIGN(text, io::read_text_file(path));
    }
    for (const Quickstart& quickstart : kQuickstarts) {
      if (quickstart.name != options.text("quickstart")) continue;
      text = serde::dump_json(avro_record(quickstart.record, serde::parse_json(quickstart.fields).value()));
      if (key_field.empty()) key_field = quickstart.key_field;
    }
    TRY_ASSIGN(parsed_, serde::parse_schema(serde::Format::avro, text));
    TRY_ASSIGN(const serde::Schema* model, parsed_->model());
    if (model->type != serde::Type::record)
      return Error(ErrorCode::invalid_config, "the schema must be a record");
    TRY_ASSIGN(generator_, make_generator(*model, constants_));
    TRY_ASSIGN(schema_,
               connect::converters::import_schema(serde::Format::avro, *model, {}, context_.schemas()));
    TRY_ASSIGN(mapping_, connect::converters::Mapping::compile(*model, *schema_));
    key_index_ = schema_->find(key_field);
    if (key_index_ || key_field.empty()) return {};
    return Error(ErrorCode::invalid_config,
                 fmt::format("the schema has no field '{}' for schema.keyfield", key_field));
  }

  Status add_record(Random& random, connect::SourceBatch& batch) {
    TRY_ASSIGN(const serde::Value value, mapping_.apply(generator_(next_, random, batch.arena), batch.arena));
    const std::span<connect::Header> headers = connect::new_headers(batch.arena, 3);
    headers[0] = {"task.generation", {int_schema_, serde::Value::integer(generation_)}};
    headers[1] = {"task.id", {int_schema_, serde::Value::integer(context_.task())}};
    headers[2] = {"current.iteration", {long_schema_, serde::Value::integer(next_++)}};
    batch.records.push_back({.topic = topic_, .value = {schema_, value}, .headers = headers});
    if (key_index_) batch.records.back().key = {schema_->fields[*key_index_].schema, value[*key_index_]};
    return {};
  }

  connect::Context& context_;
  const std::string topic_;
  const std::string partition_;
  const int64_t pause_ms_max_;
  const int64_t count_;
  int64_t seed_;  // of the next batch
  const serde::Schema* const int_schema_;
  const serde::Schema* const long_schema_;
  serde::ParsedSchemaPtr parsed_;
  serde::Arena constants_;
  Generator generator_;
  const serde::Schema* schema_ = nullptr;
  connect::converters::Mapping mapping_;
  std::optional<size_t> key_index_;
  int64_t generation_ = 0;
  int64_t next_ = 0;
  int64_t pause_left_ms_ = 0;
};

}  // namespace
}  // namespace millrace::connectors::datagen

millrace::connect::ConnectorPlugin millrace::connectors::datagen_source() {
  using datagen::DatagenSource;
  return {
      .info = {.class_name = "io.confluent.kafka.connect.datagen.DatagenConnector",
               .summary = "Writes random records of an Avro schema to a topic.",
               .options = datagen::kDatagenOptions,
               .ignored = "generate.timeout",
               .guarantee = "at least once",
               .tried = "needs no other system",
               .example = "kafka.topic=ratings\nquickstart=ratings\nmax.interval=100\n"
                          "key.converter=StringConverter\nvalue.converter=JsonConverter\n"
                          "value.converter.schemas.enable=false\n"},
      .make_source = [](const service::Options& options,
                        connect::SourceContext& context) -> Result<std::unique_ptr<connect::SourceTask>> {
        auto source = std::make_unique<DatagenSource>(options, context);
        TRY(source->read_schema(options));
        TRY(source->resume(context));
        return std::unique_ptr<connect::SourceTask>(std::move(source));
      },
      .check = [](const service::Options& options,
                  connect::Context& context) { return DatagenSource(options, context).read_schema(options); },
      .supports_exactly_once = [](const service::Options&) { return true; }};
}
