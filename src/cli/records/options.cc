// The options of the commands for records and their schemas.
#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/command_table.h"
#include "cli/records/consume_command.h"
#include "cli/records/produce_command.h"
#include "cli/records/replay_command.h"
#include "cli/records/schema_commands.h"
#include "io/posix_clock.h"
#include "record/delivery_time.h"

namespace millrace::cli {
namespace {

/// Returns the error message, if any.
std::string to_unix_ms(std::string& time) {
  if (parse_integer(time) && time.size() <= 4) return "";
  const Result<int64_t> ms = parse_time(time, io::PosixClock().now().wall_ms);
  if (!ms.ok()) return ms.error().message;
  time = std::to_string(*ms);
  return "";
}

/// Returns the error message, if any.
std::string to_delivery_ms(std::string& time) {
  const std::optional<int64_t> ms = record::parse_delivery_time(time);
  if (!ms)
    return time + " is neither Unix milliseconds nor a time with a zone, such as 2027-03-01T09:00+01:00";
  time = std::to_string(*ms);
  return "";
}

/// Returns the error message, if any.
std::string to_delay_ms(std::string& duration) {
  const Result<int64_t> ms = parse_duration(duration);
  if (!ms.ok()) return ms.error().message;
  duration = std::to_string(*ms);
  return "";
}

/// As in kcat, because a tab is hard to type.
std::string unescaped_separator(const std::string& typed) {
  if (typed == "\\t") return "\t";
  const auto code =
      typed.starts_with("\\x") ? parse_integer<uint8_t>(typed.substr(2), 0, UINT8_MAX, 16) : std::nullopt;
  return code ? std::string(1, static_cast<char>(*code)) : typed;
}

void add_schema_format(CLI::App* c, std::optional<serde::Format>& format, const std::string& lead) {
  const auto flag = [&](const char* name, const char* title, serde::Format value) {
    return c->add_flag_callback(name, [&format, value] { format = value; }, lead + title);
  };
  CLI::Option* avro = flag("--avro", "Avro", serde::Format::avro);
  CLI::Option* protobuf = flag("--protobuf", "Protobuf", serde::Format::protobuf)->excludes(avro);
  flag("--json-schema", "JSON Schema", serde::Format::json_schema)->excludes(avro, protobuf);
}

void add_record_schemas(CommandTable& table, CLI::App* c, RecordSchemas& schemas,
                        const std::string& meaning) {
  table.add_registry(c);
  c->add_option("--value-schema", schemas.value, meaning)->type_name("FILE|ID|registry");
  c->add_option("--key-schema", schemas.key, "The same for keys; none says that they have no schema")
      ->type_name("FILE|ID|registry|none");
  add_schema_format(c, schemas.format, "Values have a schema (by default from the registry) in ");
}

}  // namespace

void add_produce(CommandTable& table) {
  auto& o = table.make_options<Produce>();
  CLI::App* c =
      table.broker_command(table.app(), "produce", "Send lines of standard input, or a file, as records", o);
  c->add_option("topic", o.topic, "Topic")->required()->type_name("TOPIC");
  c->add_option(
       "--input", o.input,
       "lines: each is a value (the default); json: each is a record as \"consume --json\" prints it, with "
       "key, headers and timestamp")
      ->check(CLI::IsMember({"lines", "json"}))
      ->type_name("FORMAT");
  c->add_option("-K,--key-separator", o.key_separator, "Split each line into key and value at this text")
      ->type_name("TEXT")
      ->transform(unescaped_separator);
  c->add_option_function<std::string>(
       "-k,--key",
       [&o](const std::string& key) {
         o.key = key;
         o.has_key = true;
       },
       "The key of every record")
      ->type_name("KEY");
  c->add_option("-H,--header", o.headers, "A header of every record; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  c->add_option("--file", o.file, "Send this file as one record, instead of reading standard input")
      ->type_name("PATH");
  c->add_flag("--lines", o.lines, "With --file: every line is a record");
  c->add_option("--encoding", o.encoding,
                "Of the lines, unless they begin with a byte order mark; binary: change no byte, and end "
                "lines only at LF")
      ->type_name("NAME")
      ->capture_default_str();
  c->add_flag("-Z,--empty-as-null", o.empty_is_null, "Send an empty key or value as null");
  c->add_flag("--tombstone", o.tombstone,
              "Send records without a value: one for each line (the key), or one for --key");
  c->add_option("-z,--compression", o.compression, "none, gzip, snappy, lz4 or zstd")->type_name("CODEC");
  c->add_option("--acks", o.acks, "Replicas that must acknowledge a record: 0, 1 or all")
      ->type_name("ACKS")
      ->capture_default_str();
  c->add_option("-p,--partition", o.partition, "Send all records to this partition")
      ->type_name("N")
      ->check(not_negative());
  c->add_flag("--keep-partition", o.keep_partition,
              "With --input json: send each record to the partition that it names")
      ->excludes("--partition");
  c->add_flag("--no-create", o.needs_topic,
              "Fail if the topic does not exist, instead of letting the broker create it");
  c->add_flag("--any-order", o.any_order, "With --input json: accept decreasing offsets in a partition");
  c->add_flag("--convert", o.schemas.convert, "With --input json: accept records that had another schema");
  CLI::Option* idempotent =
      c->add_flag("--idempotent", o.idempotent, "Retries create no duplicates (the default with --acks all)");
  c->add_flag("--no-idempotent", o.may_repeat, "Use no producer id: retries may create duplicates")
      ->excludes(idempotent);
  c->add_option("--timestamp", o.timestamp_ms,
                "Timestamp of every record, as Unix ms, 2026-11-21T13:45:00Z, -15m or now (the default, "
                "unless a JSON line has one)")
      ->type_name("TIME")
      ->transform(CLI::Validator(to_unix_ms, ""));
  CLI::Option* deliver_at =
      c->add_option("--deliver-at", o.deliver_at_ms,
                    "Share groups get the records at this time, such as 2027-03-01T09:00+01:00")
          ->type_name("TIME")
          ->transform(CLI::Validator(to_delivery_ms, ""));
  c->add_option("--delay", o.delay_ms, "Share groups get each record after this time, such as 10m")
      ->type_name("DURATION")
      ->transform(CLI::Validator(to_delay_ms, ""))
      ->excludes(deliver_at);
  c->add_flag("--allow-expired", o.allows_expired,
              "Also send records that are older than the topic's retention");
  add_record_schemas(table, c, o.schemas,
                     "Encode JSON values with this schema; a file is registered as TOPIC-value, and registry "
                     "is the latest version");
  c->add_option("--message", o.schemas.message,
                "Protobuf message of values (default: as copied, or the first)")
      ->type_name("NAME");
}

void add_consume(CommandTable& table) {
  auto& o = table.make_options<Consume>();
  CLI::App* c = table.broker_command(table.app(), "consume", "Print records until Ctrl-C", o);
  c->add_option("topics", o.topics, "Topics")->required()->type_name("TOPIC...");
  c->add_flag("-r,--regex", o.regex, "The topics are regular expressions, matched once against whole names");
  c->add_option("--from", o.from,
                "beginning, end, an offset, -N (the last N), @TIME (Unix ms, 2026-11-21T13:45:00Z, @-15m)")
      ->type_name("WHERE");
  CLI::Option* until =
      c->add_option("--until", o.until, "Stop before this offset or @TIME, at the latest at the current end")
          ->type_name("WHERE");
  c->add_option("-g,--group", o.group, "Join this consumer group and commit offsets for it")
      ->type_name("NAME")
      ->excludes(until);
  c->add_option("-n,--count", o.count, "Stop after this many records")->type_name("N")->check(not_negative());
  c->add_option("-p,--partition", o.partitions, "Only these partitions")->type_name("0,3,5-7");
  CLI::Option* end =
      c->add_flag("-e,--exit-at-end", o.exit_at_end, "Stop at the current end of the partitions");
  c->add_flag("--follow", table.make_options<bool>(), "Keep waiting for new records (the default)")
      ->excludes(end, until);
  CLI::Option* format = c->add_option(
      "-f,--format", o.format,
      "%t topic %p partition %o offset %k key %s value %h headers %T timestamp %K %S lengths; \\n \\t");
  format->type_name("FORMAT")->capture_default_str();
  c->add_option_function<std::string>(
       "-K,--key-separator",
       [&o](const std::string& separator) {
         o.format = "%k" + (separator == "%" ? "%%" : separator) + "%s\\n";
       },
       "Print the key and this text before each value")
      ->type_name("TEXT")
      ->excludes(format);
  c->add_flag("--raw", o.raw, "On a terminal, too, print the stored bytes: decode and escape nothing");
  c->add_flag(
      "--read-committed,!--read-uncommitted", o.read_committed,
      "Skip aborted transactions, and wait until open ones end (the default); or show their records, too");
  add_record_schemas(
      table, c, o.schemas,
      "Print values as JSON; a file or an id is the schema of records that do not name theirs");
  c->add_option("--grep", o.grep,
                "Only records that have this text in their key, value or headers, in any case")
      ->type_name("TEXT");
  c->add_flag("--skip-invalid", o.skip_invalid, "Report records that cannot be decoded, and continue");
}

void add_replay(CommandTable& table) {
  auto& o = table.make_options<Replay>();
  CLI::App* c = table.broker_command(
      table.app(), "replay", "Send dead letters back to the topics that they came from, oldest first", o);
  c->add_option("topic", o.topic, "The dead letter topic")->required()->type_name("TOPIC");
  c->add_option("--to", o.how.target, "Send all records to this topic instead")->type_name("TOPIC");
  c->add_option("--grep", o.query.text, "Only records that have this text, in any case")->type_name("TEXT");
  c->add_option("--where", o.query.where, "Only records for which this SQL condition is true")
      ->type_name("CONDITION");
  c->add_option("-k,--key", o.query.key, "Only records with this key")->type_name("KEY");
  c->add_option("--offsets", o.offsets, "Only these offsets, each up to but without the last: 0:10-500,2:0-7")
      ->type_name("PARTITION:FROM-UNTIL,...");
  c->add_option("--topic-id", o.topic_id, "Fail if the topic has another id, because it was created again")
      ->type_name("ID");
  c->add_flag("--keep-timestamps", o.how.keeps_timestamps,
              "Keep the original timestamps instead of using the current time");
  c->add_flag("--execute", o.execute, "Send the records; otherwise they are only counted");
  table.add_registry(c);
}

void add_schema(CommandTable& table) {
  using Verb = SchemaCommand::Verb;
  CLI::App* schema = table.family("schema", "Schemas in the schema registry");
  auto& o = table.make_options<SchemaCommand>();
  const auto command = [&](Verb verb, const char* name, const char* what) {
    CLI::App* c = table.broker_command(*schema, name, what, o)->callback([&o, verb] { o.verb = verb; });
    c->remove_option(c->get_option("-b"));
    table.add_registry(c);
    if (verb == Verb::restore || verb == Verb::accept_loss) return c;
    c->add_option("subject", o.subject, "Subject, such as TOPIC-value")
        ->type_name("SUBJECT")
        ->check([](const std::string& given) { return std::string(given.empty() ? "it is empty" : ""); })
        ->required(verb == Verb::add || verb == Verb::check || verb == Verb::remove);
    return c;
  };
  CLI::App* list = command(Verb::list, "list", "Show all subjects, or the versions of one");
  CLI::App* get = command(Verb::get, "get", "Print a schema; by default the latest version");
  CLI::App* add = command(Verb::add, "register", "Register a file as the next version");
  CLI::App* check =
      command(Verb::check, "check", "Show what a file would break; exit code 5 if it is incompatible");
  CLI::App* drop =
      command(Verb::remove, "delete", "Delete a subject or a version; its records stay readable");
  CLI::App* config =
      command(Verb::config, "config", "Show or set the compatibility level of a subject or of all");
  CLI::App* mode = command(Verb::mode, "mode", "Show or set the mode of a subject or of all");
  command(Verb::restore, "restore",
          "Register the schemas that the registry had before its topic lost records, with their ids")
      ->add_option("file", o.file, "A saved answer of GET /schemas; default: ask the running instance")
      ->type_name("FILE");
  command(Verb::accept_loss, "accept-loss", "Allow changes again after the registry's topic has lost records")
      ->add_option("--highest-id", o.id, "Never assign the ids up to this one; records may still have them")
      ->type_name("ID")
      ->check(positive());

  get->add_option("--id", o.id, "The schema with this id")->type_name("ID")->check(positive());
  for (CLI::App* c : {list, get}) c->add_flag("--deleted", o.deleted, "Include deleted versions");
  for (CLI::App* c : {get, check, drop})
    c->add_option("--version", o.version, "Only this version")->type_name("N")->check(positive());
  for (CLI::App* c : {add, check}) {
    c->add_option("file", o.file, "The schema: .avsc, .proto or .json; - is standard input")
        ->required()
        ->type_name("FILE");
    add_schema_format(c, o.format, "Regardless of its name, the file is ");
    add_repeated(c, "--reference", o.references,
                 "A type, import or $ref that is registered under another subject")
        ->type_name("NAME=SUBJECT[@VERSION]");
    c->add_flag("--normalize", o.normalize, "Normalize the schema first");
  }
  drop->add_flag("--permanent", o.permanent, "Also remove the schemas; their records become unreadable");
  add_yes(drop, o.yes);
  config->add_option("--set", o.set, "NONE, or BACKWARD, FORWARD or FULL, each also with _TRANSITIVE")
      ->type_name("LEVEL");
  mode->add_option("--set", o.set, "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT")->type_name("MODE");
  mode->add_flag("--force", o.force, "Set IMPORT although schemas exist");
  for (CLI::App* c : {config, mode})
    c->add_flag("--unset", o.unset, "Return to the defaults")->excludes("--set");
}

}  // namespace millrace::cli
