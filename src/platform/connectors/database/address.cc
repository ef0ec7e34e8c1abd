#include "platform/connectors/database/address.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/connectors/database/dialect.h"

namespace millrace::connectors::database {
namespace {

/// Parameters of the Java drivers that change neither the data nor the security of a connection, in lower case.
constexpr std::string_view kTuningParameters =
    "allowmultiqueries,allowpublickeyretrieval,assumeminserverversion,autoreconnect,autosave,binarytransfer,"
    "busy_timeout,cacheprepstmts,characterencoding,charset,defaultfetchsize,defaultrowfetchsize,"
    "failoverreadonly,"
    "loggerlevel,maxreconnects,nullcatalogmeanscurrent,nulldatabasemeanscurrent,permitmysqlscheme,"
    "preferquerymode,"
    "preparedstatementcachequeries,preparethreshold,prepstmtcachesize,prepstmtcachesqllimit,"
    "rewritebatchedinserts,rewritebatchedstatements,stringtype,tcpkeepalive,usebulkstmts,usecompression,"
    "usecursorfetch,useserverprepstmts,useunicode,"
    // Both connectors pass the zone of db.timezone with each value, which overrides these.
    "connectiontimezone,servertimezone,usejdbccomplianttimezoneshift,uselegacydatetimecode,usetimezone";

Error bad_url(std::string message) {
  return Error(ErrorCode::invalid_config, std::move(message));
}

bool has_only(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.contains(c);
  });
}

/// A percent sign that begins no escape, or that of a zero byte, stands for itself.
std::string percent_decoded(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = text[i] == '%' && i + 2 < text.size()
                          ? parse_integer<uint8_t>(text.substr(i + 1, 2), 1, 255, 16)
                          : std::nullopt;
    out += byte ? static_cast<char>(*byte) : text[i];
    if (byte) i += 2;
  }
  return out;
}

/// "//user:password@host:port,host:port/database", of which every part is optional; or only "database".
Status read_location(std::string_view text, Address& address) {
  const uint16_t usual_port = address.product == Product::postgresql ? 5432 : 3306;
  std::string_view hosts = take_prefix(text, "//") ? take_until(text, '/') : "";
  if (const size_t at = hosts.rfind('@'); at != hosts.npos) {
    std::string_view login = hosts.substr(0, at);
    address.user = percent_decoded(take_until(login, ':'));
    address.password = percent_decoded(login);
    hosts.remove_prefix(at + 1);
  }
  for (std::string_view host : split_list(hosts)) {
    const bool is_ipv6 = take_prefix(host, "[");
    const std::string_view name = take_until(host, is_ipv6 ? ']' : ':');
    if (is_ipv6) take_prefix(host, ":");
    const auto port = host.empty() ? usual_port : parse_integer<uint16_t>(host, 1);
    // The libraries would take other names for paths of sockets.
    if (!port || !has_only(name, ".-_:")) return bad_url("expected //HOST:PORT/DATABASE after the product");
    address.hosts.push_back({std::string(name.empty() ? "localhost" : name), *port});
  }
  if (address.hosts.empty()) address.hosts.push_back({"localhost", usual_port});
  if (text.find_first_of("@;=") != text.npos)
    return bad_url(
        "the name of the database has '@', ';' or '='; parameters follow '?' and are joined by '&'");
  address.database = percent_decoded(text);
  return {};
}

/// The parameters of a URL by their lower-case names. Each is removed when it is applied.
class UrlParameters {
 public:
  explicit UrlParameters(std::string_view text) {
    while (!text.empty()) {
      std::string_view value = take_until(text, '&');
      const std::string name = lower_case(take_until(value, '='));
      if (!name.empty()) values_[name] = percent_decoded(value);
    }
  }

  /// `names` are synonyms, separated by commas.
  std::optional<std::string> take(std::string_view names) {
    std::optional<std::string> found;
    for (const std::string_view name : split_list(names)) {
      if (auto node = values_.extract(std::string(name))) found = std::move(node.mapped());
    }
    return found;
  }

  std::optional<bool> take_flag(std::string_view names) {
    const std::optional<std::string> value = take(names);
    return value ? std::optional(lower_case(*value) != "false" && *value != "0") : std::nullopt;
  }

  Status take_duration(std::string_view names, int64_t unit_ms, int64_t& ms) {
    const std::optional<std::string> value = take(names);
    if (!value) return {};
    const auto number = parse_integer(*value, 0, INT32_MAX);
    if (!number) return bad_url(fmt::format("the parameter {} must be a number", take_until(names, ',')));
    ms = *number * unit_ms;
    return {};
  }

  Status take_path(std::string_view names, const connect::Context& context, std::string& path) {
    const std::optional<std::string> value = take(names);
    if (!value) return {};
    TRY_ASSIGN(path, context.allowed_path(*value));
    return {};
  }

  Status refuse_rest() {
    take(kTuningParameters);
    if (values_.empty()) return {};
    const auto& [name, value] = *values_.begin();
    if (name.contains("store"))
      return bad_url("Java's key stores cannot be read: name PEM files with sslrootcert, sslcert and sslkey");
    // Without a value, it is probably the end of a password.
    if (value.empty())
      return bad_url("a parameter is unknown and has no value; write '&' in a password as %26");
    return bad_url(fmt::format("the parameter {} is not supported", bounded_text(name)));
  }

 private:
  std::map<std::string, std::string> values_;
};

Status read_tls(UrlParameters& parameters, const connect::Context& context, Address& address) {
  const auto enabled = parameters.take_flag("ssl,usessl");
  const auto required = parameters.take_flag("requiressl");
  const auto verified = parameters.take_flag("verifyservercertificate");
  const auto trusted = parameters.take_flag("trustservercertificate");
  // For PostgreSQL's and MariaDB's drivers, to switch TLS on means to verify. MySQL's has a parameter for it.
  if (enabled == true || required == true) address.tls = TlsMode::verify_full;
  if (address.tls == TlsMode::verify_full && (verified == false || trusted == true))
    address.tls = TlsMode::require;
  if (verified == true) address.tls = TlsMode::verify_ca;
  if (enabled == false) address.tls = TlsMode::disable;
  if (const auto factory = parameters.take("sslfactory")) {
    if (!factory->ends_with(".NonValidatingFactory") && !factory->ends_with(".DefaultJavaSSLFactory") &&
        !factory->ends_with(".LibPQFactory"))
      return bad_url("this sslfactory is not supported: use sslmode");
    if (enabled == true && factory->ends_with(".NonValidatingFactory")) address.tls = TlsMode::require;
  }
  if (const auto mode = parameters.take("sslmode")) {
    constexpr std::string_view kSpellings[] = {"disable,disabled", "allow,prefer,preferred",
                                               "require,required,trust", "verify-ca,verify_ca",
                                               "verify-full,verify_identity"};
    const auto* found = std::ranges::find_if(kSpellings, [&](std::string_view names) {
      return std::ranges::contains(split_list(names), lower_case(*mode));
    });
    if (found == std::end(kSpellings))
      return bad_url("sslmode must be disable, prefer, require, verify-ca or verify-full");
    address.tls = static_cast<TlsMode>(found - kSpellings);
  }
  TRY(parameters.take_path("sslrootcert,serversslcert,sslca", context, address.ca_file));
  TRY(parameters.take_path("sslcert", context, address.certificate_file));
  TRY(parameters.take_path("sslkey", context, address.key_file));
  address.key_password = parameters.take("sslpassword").value_or("");
  return {};
}

Status read_postgres_parameters(UrlParameters& parameters, Address& address) {
  if (auto name = parameters.take("applicationname")) address.keywords["application_name"] = *name;
  if (auto options = parameters.take("options")) address.keywords["options"] = *options;
  if (auto binding = parameters.take("channelbinding,channel_binding"))
    address.keywords["channel_binding"] = *binding;
  if (auto schema = parameters.take("currentschema")) address.variables["search_path"] = *schema;
  if (auto type = parameters.take("targetservertype")) {
    if (!std::ranges::contains(split_list("any,primary,master,secondary,preferSecondary"), *type))
      return bad_url("targetServerType must be any, primary or secondary");
    address.keywords["target_session_attrs"] = *type == "secondary"                      ? "standby"
                                               : *type == "primary" || *type == "master" ? "primary"
                                                                                         : "any";
  }
  return {};
}

Status read_mysql_parameters(UrlParameters& parameters, Address& address) {
  const std::string zero_date = lower_case(parameters.take("zerodatetimebehavior").value_or("exception"));
  address.zero_date_is_null = zero_date == "converttonull" || zero_date == "convert_to_null";
  if (!address.zero_date_is_null && zero_date != "exception")
    return bad_url("zeroDateTimeBehavior must be EXCEPTION or CONVERT_TO_NULL");
  parameters.take("tinyint1isbit");  // TINYINT(1) is always read as a number
  const std::string variables = parameters.take("sessionvariables").value_or("");
  for (std::string_view value : split_list(variables)) {
    const std::string_view name = take_until(value, '=');
    if (value.size() >= 2 && value.front() == '\'' && value.back() == '\'')
      value = value.substr(1, value.size() - 2);
    if (value.empty() || !has_only(name, "_"))
      return bad_url("sessionVariables must be NAME=VALUE,NAME=VALUE");
    address.variables[std::string(name)] = value;
  }
  return {};
}

}  // namespace

Result<Address> parse_jdbc_url(std::string_view url, const connect::Context& context) {
  if (url.contains('\0') || !take_prefix(url, "jdbc:")) return bad_url("the URL must begin with jdbc:");
  const std::string_view product = take_until(url, ':');
  std::string_view location = take_until(url, '?');
  UrlParameters parameters(url);
  Address address;
  if (product == "postgresql" || product == "mysql" || product == "mariadb") {
    const bool is_postgres = product == "postgresql";
    address.product = is_postgres ? Product::postgresql : Product::mysql;
    TRY(read_location(location, address));
    TRY(read_tls(parameters, context, address));
    TRY(is_postgres ? read_postgres_parameters(parameters, address)
                    : read_mysql_parameters(parameters, address));
  } else if (product == "sqlite") {
    address.product = Product::sqlite;
    take_prefix(location, "file:");
    if (location.empty() || location.starts_with(':')) return bad_url("expected jdbc:sqlite:FILE");
    TRY_ASSIGN(address.database, context.allowed_path(location));
  } else if (product == "odbc") {
    // Attributes can name libraries to load and files to write, and each driver has its own.
    if (location.empty() || !has_only(location, " .-_"))
      return bad_url(
          "expected jdbc:odbc:NAME; the driver and its attributes belong in the worker's odbc.ini");
    address.product = Product::odbc;
    address.database = location;
  } else if (const Dialect* dialect = Dialect::of_scheme(product)) {
    return bad_url(
        fmt::format("{} is reached through its ODBC driver: write jdbc:odbc:NAME, and give the worker's "
                    "odbc.ini a section [NAME] with {}",
                    dialect->product, dialect->data_source));
  } else {
    return bad_url(
        "the URL must begin with jdbc:postgresql:, jdbc:mysql:, jdbc:mariadb: or jdbc:sqlite:. For another "
        "database, define a data source in the worker's odbc.ini and write jdbc:odbc:NAME");
  }
  address.user = parameters.take("user,username").value_or(address.user);
  address.password = parameters.take("password").value_or(address.password);
  const int64_t unit_ms = address.product == Product::mysql ? 1 : 1000;
  TRY(parameters.take_duration("connecttimeout,logintimeout", unit_ms, address.connect_timeout_ms));
  TRY(parameters.take_duration("sockettimeout", unit_ms, address.socket_timeout_ms));
  TRY(parameters.refuse_rest());
  return address;
}

}  // namespace millrace::connectors::database
