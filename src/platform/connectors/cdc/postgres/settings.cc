#include "platform/connectors/cdc/postgres/settings.h"

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/connectors/cdc/postgres/text_format.h"
#include "platform/connectors/cdc/snapshot.h"
#include "platform/connectors/cdc/verifier.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using connect::wrong_setting;

Result<database::Address> address_of(const service::Options& options, const connect::Context& context) {
  using enum database::TlsMode;
  const std::string mode = options.text("database.sslmode");
  database::Address address{
      .hosts = {{options.text("database.hostname"), static_cast<uint16_t>(options.number("database.port"))}},
      .database = options.text("database.dbname"),
      .user = options.text("database.user"),
      .password = options.text("database.password"),
      .tls = mode == "disable"       ? disable
             : mode == "require"     ? require
             : mode == "verify-ca"   ? verify_ca
             : mode == "verify-full" ? verify_full
                                     : prefer,
      .key_password = options.text("database.sslpassword"),
      .only_reads = true};
  // libpq would take these for a list of hosts, or for a socket of the worker's machine.
  if (address.hosts[0].name.empty() || address.hosts[0].name.find_first_of("/@,") != std::string::npos)
    return wrong_setting("database.hostname", "expected the name or address of one host");
  for (const auto& [key, path] : {std::pair{"database.sslrootcert", &address.ca_file},
                                  {"database.sslcert", &address.certificate_file},
                                  {"database.sslkey", &address.key_file}}) {
    TRY_ASSIGN(*path, path_setting(options, key, context));
  }
  // Without row_security, a policy that would hide rows from a snapshot is an error.
  address.variables = {{"TimeZone", "UTC"},
                       {"IntervalStyle", "iso_8601"},
                       {"standard_conforming_strings", "on"},
                       {"row_security", "off"},
                       {"statement_timeout", "0"},
                       {"idle_in_transaction_session_timeout", "0"},
                       {"lock_timeout", options.text("snapshot.lock.timeout.ms")}};
  return address;
}

bool is_plain_name(std::string_view name) {
  return !name.empty() && name.size() < 64 &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == name.npos;
}

Result<std::string> stream_parameters_of(std::string_view text) {
  std::string parameters;
  while (!text.empty()) {
    std::string_view value = take_until(text, ';');
    const std::string_view name = trim(take_until(value, '='));
    // The other options of pgoutput change the protocol.
    if (name != "origin" || !is_plain_name(trim(value)))
      return wrong_setting(
          "slot.stream.params",
          "only origin=none and origin=any are possible; use table.include.list to choose tables");
    parameters += fmt::format(", origin '{}'", trim(value));
  }
  return parameters;
}

Result<std::vector<Settings::Identity>> identities_of(std::string_view list) {
  constexpr std::string_view kKey = "replica.identity.autoset.values";
  std::vector<Settings::Identity> identities;
  for (std::string_view index : split_list(list)) {
    TRY_ASSIGN(NamePatterns tables, NamePatterns::parse(kKey, take_until(index, ':')));
    index = trim(index);
    const std::string kind = lower_case(take_until(index, ' '));
    if (kind == "index" ? index.empty()
                        : !index.empty() || (kind != "default" && kind != "full" && kind != "nothing"))
      return wrong_setting(kKey,
                           "expected PATTERN:DEFAULT, PATTERN:FULL, PATTERN:NOTHING or PATTERN:INDEX name");
    identities.push_back({std::move(tables), kind.front(), std::string(trim(index))});
  }
  return identities;
}

}  // namespace

Result<Settings> Settings::read(const service::Options& options, const connect::Context& context) {
  const std::string mode = options.text("publication.autocreate.mode");
  TRY_ASSIGN(const SnapshotScope scope, SnapshotScope::read(options));
  const bool streams = options.text("snapshot.mode") != "initial_only";
  Settings settings{
      .initial_statements = initial_statements_of(options),
      .slot = options.text("slot.name"),
      .wants_failover = options.flag("slot.failover"),
      .drops_slot = options.flag("slot.drop.on.stop"),
      .confirms = options.flag("flush.lsn.source") && options.text("lsn.flush.mode") != "manual",
      .mismatch_strategy = options.text("offset.mismatch.strategy"),
      .status_interval_ms = options.number("status.update.interval.ms"),
      .publication = lower_case(options.text("publication.name")),  // Debezium does not quote it
      .creates_publication = mode != "disabled",
      .adds_tables = streams && (mode == "all_tables" || mode == "filtered"),
      .via_partition_root = options.flag("publish.via.partition.root"),
      .has_include_list = !options.text("table.include.list").empty(),
      .reads_tables = scope.reads,
      .streams = streams,
      .reads_unpublished_columns =
          !streams && options.settings().text(kVerifiedSnapshotMode, "initial_only") == "initial_only",
      .hstore_is_map = options.text("hstore.handling.mode") == "map",
      .interval_is_text = options.text("interval.handling.mode") == "string",
      .money_digits = static_cast<int16_t>(options.number("money.fraction.digits")),
      .unknown_types = options.flag("include.unknown.datatypes")     ? Unknown::bytes
                       : options.is_set("include.unknown.datatypes") ? Unknown::omitted
                                                                     : Unknown::text,
      .placeholder = options.text("unavailable.value.placeholder")};
  settings.has_custom_keys = !options.text("message.key.columns").empty();
  for (const std::string& item : options.list("skipped.operations")) {
    if (item.size() == 1) settings.skipped_operations += item;
  }
  if (!is_plain_name(settings.slot))
    return wrong_setting("slot.name", "expected up to 63 lower-case letters, digits and underscores");
  if (settings.publication.empty() || settings.publication.size() > 63 ||
      settings.publication.find_first_of("'\"\\,") != std::string::npos)
    return wrong_setting("publication.name", "expected one name of up to 63 bytes, without quotes");
  if (std::string_view digits = settings.placeholder; take_prefix(digits, "hex:")) {
    const std::optional<std::string> bytes = bytes_of_hex(digits);
    if (!bytes)
      return wrong_setting("unavailable.value.placeholder",
                           "expected pairs of hexadecimal digits after hex:");
    settings.placeholder = *bytes;
  }
  TRY_ASSIGN(settings.address, address_of(options, context));
  TRY_ASSIGN(settings.stream_parameters, stream_parameters_of(options.text("slot.stream.params")));
  TRY_ASSIGN(settings.identities, identities_of(options.text("replica.identity.autoset.values")));
  TRY_ASSIGN(settings.message_prefixes, NameFilter::read(options, "message.prefix"));
  return settings;
}

Result<std::unique_ptr<database::Connection>> Settings::open_session(const connect::Context& context) const {
  TRY_ASSIGN(auto session, database::Connection::open(address, context));
  for (const std::string& statement : initial_statements) TRY(session->execute(statement));
  return session;
}

}  // namespace millrace::connectors::cdc::postgres
