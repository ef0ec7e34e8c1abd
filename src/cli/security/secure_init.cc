#include "cli/security/secure_init.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "base/strings/properties.h"
#include "base/strings/text.h"
#include "cli/security/certificate_authority.h"
#include "cli/security/credential_files.h"
#include "cli/units.h"
#include "client/addresses.h"
#include "io/local_file.h"
#include "io/network.h"
#include "meta/options.h"
#include "security/ip_address.h"
#include "security/sasl/scram.h"

namespace millrace::cli {
namespace {

constexpr size_t kPlannedVotersMax = 5;
constexpr int64_t kPlannedIdMax = 1'000'000'000;

constexpr std::string_view kNodeProperties =
    R"(# Written by `millrace secure-init`. You may edit this file; later runs do not change it.
node.id={id}
process.roles={roles}
controller.quorum.voters={voters}
log.dirs={data}
default.replication.factor={replicas}
offsets.topic.replication.factor={replicas}

listeners=SASL_SSL://{client_bound},CONTROLLER://{node_bound}
advertised.listeners=SASL_SSL://{client_address},CONTROLLER://{node_address}
listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL
controller.listener.names=CONTROLLER
ssl.keystore.location={home}/node.pem
ssl.truststore.location={home}/ca.pem

# Clients log in with a password. The file has the first user of a new cluster.
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN
bootstrap.users.file={home}/users
delegation.token.secret.key=${{file:{home}/token.secret}}

# Nodes log in to each other with their certificates.
listener.name.controller.ssl.client.auth=required
listener.name.controller.ssl.principal.mapping.rules=RULE:^CN=node-[0-9]+$/millrace-node/

# Everything is denied unless an ACL allows it.
authorizer.class.name=standard
allow.everyone.if.no.acl.found=false
super.users=User:admin;User:millrace-node{service_user}
{forwarding})";

constexpr std::string_view kServiceHeading =
    R"(# Written by `millrace secure-init` for `millrace {role} --config`. Later runs do not change this file.
bootstrap.servers={brokers}
# Callers log in as users of the cluster.
authentication.method=BASIC
ssl.keystore.location={home}/node.pem
{forwarding})";

constexpr std::string_view kRegistryProperties = R"(listeners=https://{registry_bound}
host.name={host}
ssl.truststore.location={home}/ca.pem

kafkastore.security.protocol=SASL_SSL
kafkastore.ssl.truststore.location={home}/ca.pem
kafkastore.sasl.mechanism=SCRAM-SHA-512
kafkastore.sasl.username=millrace-registry
kafkastore.sasl.password=${{file:{home}/registry.secret}}
)";

constexpr std::string_view kRestProperties = R"(listeners=https://{rest_bound}

# The proxy has no login of its own: it uses that of each caller.
client.security.protocol=SASL_SSL
client.ssl.truststore.location={home}/ca.pem
client.sasl.mechanism=SCRAM-SHA-512
schema.registry.url=https://{registry_address}
schema.registry.ssl.truststore.location={home}/ca.pem
)";

constexpr std::string_view kSqlProperties = R"(listeners=https://{sql_bound}
host.name={host}
ssl.truststore.location={home}/ca.pem
ksql.streams.state.dir={sql_state}

# Persistent queries run as millrace-sql, after the ACLs of the caller who creates them were checked.
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.username=millrace-sql
sasl.password=${{file:{home}/sql.secret}}
ksql.schema.registry.url=https://{registry_address}
ksql.schema.registry.ssl.truststore.location={home}/ca.pem
ksql.schema.registry.basic.auth.user.info=millrace-sql:${{file:{home}/sql.secret}}
ksql.connect.url=https://{connect_address}
ksql.connect.ssl.truststore.location={home}/ca.pem
)";

constexpr std::string_view kConnectProperties = R"(listeners=https://{connect_bound}
rest.advertised.host.name={host}
ssl.truststore.location={home}/ca.pem
allowed.paths={connect_files}

# Connectors run as millrace-connect, a super user. A caller needs Write on connect-configs to create one.
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.username=millrace-connect
sasl.password=${{file:{home}/connect.secret}}

schema.registry.url=https://{registry_address}
schema.registry.ssl.truststore.location={home}/ca.pem
schema.registry.basic.auth.user.info=millrace-connect:${{file:{home}/connect.secret}}
)";

constexpr std::string_view kConsoleProperties = R"(listeners=https://{console_bound}

# The console has no login of its own: it uses that of each user.
client.security.protocol=SASL_SSL
client.ssl.truststore.location={home}/ca.pem
client.sasl.mechanism=SCRAM-SHA-512
schema.registry.url=https://{registry_address}
schema.registry.ssl.truststore.location={home}/ca.pem
connect.url=https://{connect_address}
connect.ssl.truststore.location={home}/ca.pem
ksql.url=https://{sql_address}
ksql.ssl.truststore.location={home}/ca.pem
)";

/// Each service has a process of its own, so that it cannot end or starve the broker.
constexpr std::pair<std::string_view, std::string_view> kServiceFiles[] = {{"registry", kRegistryProperties},
                                                                           {"rest", kRestProperties},
                                                                           {"connect", kConnectProperties},
                                                                           {"sql", kSqlProperties},
                                                                           {"console", kConsoleProperties}};
constexpr int kConsolePortOffset = 9021 - 9092;
constexpr int kConnectPortOffset = 8083 - 9092;
constexpr int kSqlPortOffset = 8088 - 9092;
constexpr int kRegistryPortOffset = 8081 - 9092;  // from a node's client port; the proxy has the next port

struct PlannedNode {
  int32_t id = -1;
  std::vector<std::string> hosts;  // of the certificate; the first is advertised
  int port = 0;                    // for clients; nodes use the next port
  bool voter = false;
  bool added = false;    // by this run
  bool renamed = false;  // this run has changed `hosts`
};

/// What a later run needs to know. Stored in ca/cluster.properties.
struct ClusterPlan {
  std::map<int32_t, PlannedNode> nodes;
  std::map<std::string, std::string> settings;  // node.dir, data.dir, bind, services, forwarding

  bool has_services() const { return settings.contains("services"); }
  /// The plan of an earlier release has fewer services.
  bool has_service(std::string_view role) const {
    return has_services() && std::ranges::contains(split_list(settings.at("services")), role);
  }
  /// The names of the files NAME.secret that each node has for its services.
  std::vector<std::string> service_secrets() const {
    std::vector<std::string> names = services_with_login();
    if (settings.contains("forwarding")) names.emplace_back("forwarding");
    return names;
  }
  /// The services that log in as millrace-ROLE, with the password in ROLE.secret.
  std::vector<std::string> services_with_login() const {
    std::vector<std::string> roles = {"registry", "connect", "sql"};
    std::erase_if(roles, [this](const std::string& role) { return !has_service(role); });
    return roles;
  }
};

std::string host_and_port(const std::string& host, int port) {
  return io::to_string(io::Endpoint{host, static_cast<uint16_t>(port)});
}

bool is_certifiable(const std::string& host) {
  if (const auto address = security::canonical_address(host))
    return *address != "0.0.0.0" && *address != "::";
  return !host.empty() && host.size() <= 253 && std::ranges::all_of(host, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.';
  });
}

Result<PlannedNode> parse_planned_node(std::string_view text) {
  PlannedNode node;
  if (text.contains('@')) {
    const Result<int64_t> id = meta::parse_config_int(take_until(text, '@'));
    if (!id.ok() || *id < 0 || *id > kPlannedIdMax)
      return Error(ErrorCode::invalid_argument, "a node id is expected before the @");
    node.id = static_cast<int32_t>(*id);
  }
  TRY_ASSIGN(const auto address, client::parse_bootstrap(take_until(text, ',')));
  node.port = address[0].port;
  if (node.port == UINT16_MAX) return Error(ErrorCode::invalid_argument, "a node needs PORT and PORT+1");
  node.hosts = {address[0].host};
  while (!text.empty()) node.hosts.emplace_back(take_until(text, ','));
  for (const std::string& host : node.hosts) {
    if (!is_certifiable(host))
      return Error(ErrorCode::invalid_argument,
                   fmt::format("\"{}\" is not a DNS name or the address of a host", host));
  }
  return node;
}

Status add_to_plan(ClusterPlan& plan, PlannedNode node, bool first_run) {
  for (auto& [id, known] : plan.nodes) {
    const bool same_host = known.hosts[0] == node.hosts[0];
    if (same_host && known.port == node.port && !known.added && (node.id < 0 || node.id == id)) {
      known.renamed = known.renamed || known.hosts != node.hosts;
      known.hosts = node.hosts;
      return {};
    }
    if (node.id == id || (same_host && std::abs(known.port - node.port) < 2)) {
      return Error(ErrorCode::invalid_argument,
                   fmt::format("node {} already exists, on {} with the ports {} and {}", id, known.hosts[0],
                               known.port, known.port + 1));
    }
  }
  if (node.id < 0) node.id = plan.nodes.empty() ? 1 : plan.nodes.rbegin()->first + 1;
  node.voter = first_run && plan.nodes.size() < kPlannedVotersMax;
  node.added = true;
  plan.nodes[node.id] = node;
  return {};
}

std::string format_plan(const ClusterPlan& plan) {
  std::string text =
      "# Read and written by `millrace secure-init`. Delete the line of a node that no longer exists.\n";
  for (const auto& [key, value] : plan.settings) text += fmt::format("{}={}\n", key, value);
  for (const auto& [id, node] : plan.nodes) {
    std::vector<std::string> names = node.hosts;
    names[0] = host_and_port(names[0], node.port);
    text += fmt::format("{}={}@{}\n", node.voter ? "voter" : "broker", id, fmt::join(names, ","));
  }
  return text;
}

/// The stored plan (`text`; empty for the first run) with the changes of the command line.
Result<ClusterPlan> plan_cluster(const std::string& text, const SecureInit& options) {
  ClusterPlan plan;
  plan.settings = {{"node.dir", options.node_dir}, {"data.dir", options.data_dir}, {"bind", options.bind}};
  TRY_ASSIGN(const std::vector<Property> stored, parse_properties(text));
  for (const Property& p : stored) {
    if (p.key == "voter" || p.key == "broker") {
      TRY_ASSIGN(PlannedNode node, parse_planned_node(p.value));
      node.voter = p.key == "voter";
      plan.nodes[node.id] = node;
    } else if (plan.settings[p.key].empty()) {
      plan.settings[p.key] = p.value;
    }
  }
  if (options.services && text.empty())
    plan.settings.insert({{"services", "registry,rest,connect,sql,console"}, {"forwarding", "signed"}});
  if (options.services && !plan.has_services())
    return Error(ErrorCode::invalid_argument,
                 "--services is for a new cluster; docs/operating/services.md shows how to add them later");
  for (const std::string& given : options.nodes) {
    TRY_ASSIGN(PlannedNode node, parse_planned_node(given));
    if (plan.has_services() && node.port + kRegistryPortOffset <= 0)
      return Error(ErrorCode::invalid_argument,
                   fmt::format("--services needs a PORT above {}", -kRegistryPortOffset));
    TRY(add_to_plan(plan, std::move(node), text.empty()));
  }
  if (plan.nodes.empty()) return Error(ErrorCode::invalid_argument, "name each node with --node HOST");
  return plan;
}

/// The configurations of the node and of its services.
FileTexts node_properties(const ClusterPlan& plan, const PlannedNode& node, const std::string& folder) {
  std::vector<std::string> voters, brokers;
  for (const auto& [id, other] : plan.nodes) {
    if (other.voter)
      voters.push_back(fmt::format("{}@{}", id, host_and_port(other.hosts[0], other.port + 1)));
    if (other.voter || id == node.id) brokers.push_back(host_and_port(other.hosts[0], other.port));
  }
  const auto setting = [&plan](const char* key, const std::string& otherwise) {
    return plan.settings.at(key).empty() ? otherwise : plan.settings.at(key);
  };
  const std::string& host = node.hosts[0];
  const std::string home = setting("node.dir", folder);
  const std::string bound =
      setting("bind", host == "localhost" || security::canonical_address(host) ? host : "");
  std::string service_users;
  for (const std::string& role : plan.services_with_login()) service_users += ";User:millrace-" + role;
  const std::string forwarding =
      !plan.settings.contains("forwarding")
          ? ""
          : fmt::format(
                "# With this secret, an ACL with a host applies to the address of a service's caller.\n"
                "forwarded.address.secret=${{file:{}/forwarding.secret}}\n",
                home);
  FileTexts files;
  files["millrace.properties"] = fmt::format(
      fmt::runtime(kNodeProperties), fmt::arg("id", node.id), fmt::arg("forwarding", forwarding),
      fmt::arg("home", home), fmt::arg("roles", node.voter ? "broker,controller" : "broker"),
      fmt::arg("service_user", service_users), fmt::arg("voters", fmt::join(voters, ",")),
      fmt::arg("replicas", std::min<size_t>(3, voters.size())),
      fmt::arg("data", setting("data.dir", home == folder ? folder + "/data" : "/var/lib/millrace")),
      fmt::arg("client_bound", host_and_port(bound, node.port)),
      fmt::arg("node_bound", host_and_port(bound, node.port + 1)),
      fmt::arg("client_address", host_and_port(host, node.port)),
      fmt::arg("node_address", host_and_port(host, node.port + 1)));
  if (!plan.has_services()) return files;
  const int registry_port = node.port + kRegistryPortOffset;
  const std::string http_bound = bound.empty() ? "0.0.0.0" : bound;
  for (const auto& [role, pattern] : kServiceFiles) {
    if (!plan.has_service(role)) continue;
    files[fmt::format("{}.properties", role)] = fmt::format(
        fmt::runtime(std::string(kServiceHeading).append(pattern)), fmt::arg("role", role),
        fmt::arg("forwarding", forwarding), fmt::arg("home", home), fmt::arg("host", host),
        fmt::arg("brokers", fmt::join(brokers, ",")),
        fmt::arg("registry_bound", host_and_port(http_bound, registry_port)),
        fmt::arg("rest_bound", host_and_port(http_bound, registry_port + 1)),
        fmt::arg("connect_bound", host_and_port(http_bound, node.port + kConnectPortOffset)),
        fmt::arg("connect_files", home == folder ? folder + "/connect-files" : "/var/lib/millrace-connect"),
        fmt::arg("sql_bound", host_and_port(http_bound, node.port + kSqlPortOffset)),
        fmt::arg("console_bound", host_and_port(http_bound, node.port + kConsolePortOffset)),
        fmt::arg("connect_address", host_and_port(host, node.port + kConnectPortOffset)),
        fmt::arg("sql_address", host_and_port(host, node.port + kSqlPortOffset)),
        fmt::arg("registry_address", host_and_port(host, registry_port)),
        fmt::arg("sql_state", home == folder ? folder + "/sql-state" : "/var/lib/millrace-sql"));
  }
  return files;
}

/// The files of ca/, without the plan.
Result<FileTexts> create_cluster_secrets(const ClusterPlan& plan, const std::string& admin_password) {
  // A client may trust the CAs of several clusters, so their names must differ.
  TRY_ASSIGN(const CertifiedKey ca, create_authority("Millrace CA " + random_password().substr(0, 8)));
  FileTexts files = {{"ca.key", ca.key}, {"ca.pem", ca.certificate}, {"token.secret", random_password()}};
  std::map<std::string, std::string> passwords = {{"admin", admin_password}};
  for (const std::string& name : plan.service_secrets()) files[name + ".secret"] = random_password();
  for (const std::string& role : plan.services_with_login())
    passwords["millrace-" + role] = files[role + ".secret"];
  for (const auto& [user, password] : passwords) {
    for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
      const auto credential = security::credential_of_password(
          mechanism, password, random_bytes(security::kScramSaltBytes), security::kScramIterationsDefault);
      files["users"] +=
          fmt::format("{}={}\n", user, security::format_scram_credential(mechanism, credential));
    }
  }
  return files;
}

Result<FileTexts> read_cluster_secrets(const ClusterPlan& plan, const std::string& root) {
  FileTexts files;
  for (const char* name : {"ca.key", "ca.pem", "token.secret", "users"}) {
    TRY_ASSIGN(files[name], io::read_local_file(root + "/ca/" + name));
  }
  for (const std::string& name : plan.service_secrets()) {
    TRY_ASSIGN(files[name + ".secret"], io::read_local_file(root + "/ca/" + name + ".secret"));
  }
  return files;
}

/// Everything that a run writes and prints. Nothing is written before all of it is known.
struct InitOutput {
  std::map<std::string, FileTexts> folders;
  std::string report;
};

Status prepare_nodes(const SecureInit& options, const std::string& root, const ClusterPlan& plan,
                     const FileTexts& secrets, InitOutput& out) {
  for (const auto& [id, node] : plan.nodes) {
    if (!node.added && !node.renamed && !options.renew) continue;
    const std::string name = fmt::format("node-{}", id);
    const std::string folder = root + "/" + name;
    TRY_ASSIGN(const CertifiedKey own, issue_certificate({secrets.at("ca.key"), secrets.at("ca.pem")}, name,
                                                         node.hosts, options.days));
    FileTexts& files = out.folders[folder];
    files["node.pem"] = own.key + own.certificate;
    if (node.added) {
      TRY(check_unused(folder));
      for (const char* shared : {"ca.pem", "token.secret", "users"}) files[shared] = secrets.at(shared);
      for (const std::string& secret : plan.service_secrets())
        files[secret + ".secret"] = secrets.at(secret + ".secret");
      files.merge(node_properties(plan, node, folder));
    }
    out.report += fmt::format("{}: {} for {}, valid for {}\n", folder,
                              node.added ? "configuration and certificate" : "new node.pem",
                              fmt::join(node.hosts, ", "), counted(options.days, "day"));
  }
  return {};
}

Status prepare_first_run(const std::string& root, const ClusterPlan& plan, const FileTexts& secrets,
                         const std::string& password, InitOutput& out) {
  TRY(check_unused(root + "/ca"));
  TRY(check_unused(root + "/client"));
  out.folders[root + "/ca"] = secrets;
  std::vector<std::string> addresses, registries;
  std::string sql_url, connect_url;
  for (const auto& [id, node] : plan.nodes) {
    if (node.voter) addresses.push_back(host_and_port(node.hosts[0], node.port));
    if (node.voter && plan.has_services())
      registries.push_back("https://" + host_and_port(node.hosts[0], node.port + kRegistryPortOffset));
    if (node.voter && plan.has_services() && sql_url.empty()) {
      sql_url = "https://" + host_and_port(node.hosts[0], node.port + kSqlPortOffset);
      connect_url = "https://" + host_and_port(node.hosts[0], node.port + kConnectPortOffset);
    }
  }
  const ClientAccess admin{fmt::format("{}", fmt::join(addresses, ",")),
                           secrets.at("ca.pem"),
                           "admin",
                           password,
                           fmt::format("{}", fmt::join(registries, ",")),
                           sql_url,
                           connect_url};
  TRY_ASSIGN(out.folders[root + "/client"], client_files(root + "/client", admin));
  const std::string& node_dir = plan.settings.at("node.dir");
  const std::string home = node_dir.empty() ? root + "/node-N" : node_dir;
  std::string services;
  for (const auto& file : kServiceFiles)
    services += fmt::format("                  millrace {0} --config {1}/{0}.properties\n", file.first, home);
  out.report += fmt::format(
      "{0}/client: the login of admin for Java, librdkafka and Millrace\n"
      "{0}/ca: needed only to add nodes and to renew certificates; keep it in a safe place\n\n"
      "Password of admin (not shown again): {1}\n\n"
      "Start each node:  millrace server --config {2}/millrace.properties\n{3}"
      "Then log in:      export MILLRACE_COMMAND_CONFIG={0}/client/millrace.properties\n",
      root, password, home, plan.has_services() ? services : "");
  return {};
}

}  // namespace

Status execute(const SecureInit& options, const CommandContext&) {
  std::string root = absolute_path(options.folder);
  root.erase(root.find_last_not_of('/') + 1);
  // These characters have a meaning in properties files, in lists or in ${file:...}.
  if (root.empty() || (root + options.node_dir).find_first_of("\\\r\n,:}") != std::string::npos)
    return Error(ErrorCode::invalid_argument, "choose a folder whose path has none of \\ , : }");
  const Result<std::string> stored = io::read_local_file(root + "/ca/cluster.properties");
  const bool first_run = stored.code() == ErrorCode::not_found && !options.renew;
  if (!first_run && !stored.ok()) return stored.error();
  TRY_ASSIGN(const ClusterPlan plan, plan_cluster(first_run ? "" : *stored, options));

  const std::string password = random_password();
  TRY_ASSIGN(const FileTexts secrets,
             first_run ? create_cluster_secrets(plan, password) : read_cluster_secrets(plan, root));
  InitOutput out;
  TRY(prepare_nodes(options, root, plan, secrets, out));
  if (first_run) TRY(prepare_first_run(root, plan, secrets, password, out));
  if (out.folders.empty())
    return print("Nothing to do. --node adds a node; --renew renews the certificates.\n");
  for (const auto& [folder, files] : out.folders) TRY(write_private_files(folder, files));
  // Written last, so that an interrupted run never counts as complete.
  TRY(write_private_files(root + "/ca", {{"cluster.properties", format_plan(plan)}}));
  return print(out.report);
}

}  // namespace millrace::cli
