#include "server/doctor/doctor.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "io/marked_store.h"
#include "io/posix_clock.h"
#include "io/posix_error.h"
#include "io/posix_host.h"
#include "net/kerberos.h"
#include "net/tls_context.h"
#include "server/config/config.h"
#include "server/config/sasl_settings.h"
#include "server/doctor/probes.h"
#include "server/object_store.h"
#include "server/process_exit.h"

namespace millrace::server {
namespace {

constexpr uint64_t kAdvisedDescriptors = 65'536;
constexpr uint64_t kAdvisedMemoryMib = 512;
constexpr uint64_t kAdvisedFreeMib = 5 * 1024;
constexpr double kAdvisedSyncMs = 20;
constexpr int64_t kAdvisedCertificateDays = 30;
constexpr size_t kSyncSamples = 5;

constexpr std::pair<uint32_t, std::string_view> kUnsuitableFileSystems[] = {
    {TMPFS_MAGIC, "tmpfs, which loses all data at a reboot"},
    {RAMFS_MAGIC, "ramfs, which loses all data at a reboot"},
    {OVERLAYFS_SUPER_MAGIC, "overlayfs, which is deleted with its container"},
    {NFS_SUPER_MAGIC, "NFS, where locks and syncs depend on the server"},
    {SMB2_SUPER_MAGIC, "SMB, where locks and syncs depend on the server"},
    {FUSE_SUPER_MAGIC, "FUSE, which may ignore syncs"},
};

/// Whether a broker holds the lock of this data directory (io::Disk::lock_directory). Does not take the lock.
bool is_in_use(const std::string& directory) {
  const int file = ::open((directory + "/.lock").c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  struct flock lock{};
  lock.l_type = F_WRLCK;
  const bool held = ::fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(file);
  return held;
}

/// The median time to append a page to a nameless file and sync it. Error: io_error.
Result<double> measure_sync_ms(const std::string& directory) {
  const int file = ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return Error(ErrorCode::io_error, io::posix_message(errno));
  const std::string page(4096, 'x');
  io::PosixClock timer;
  std::vector<int64_t> times_ns;
  while (times_ns.size() < kSyncSamples) {
    const int64_t begun_ns = timer.mono_ns();
    if (::write(file, page.data(), page.size()) < 0 || ::fdatasync(file) != 0) break;
    times_ns.push_back(timer.mono_ns() - begun_ns);
  }
  const int why = errno;
  ::close(file);
  if (times_ns.size() < kSyncSamples) return Error(ErrorCode::io_error, io::posix_message(why));
  std::sort(times_ns.begin(), times_ns.end());
  return static_cast<double>(times_ns[kSyncSamples / 2]) * 1e-6;
}

/// `path` if it exists, or else the directory in which a broker would create it.
std::string nearest_existing(std::filesystem::path path) {
  while (path.has_relative_path() && ::access(path.c_str(), F_OK) != 0) path = path.parent_path();
  return path.empty() ? "." : path.string();
}

class Doctor {
 public:
  void examine(const DaemonOptions& options) {
    check_limits();
    check_clock();
    const Result<ServerConfig> config = load_daemon_config(options);
    if (!config.ok())
      return error("config", config.error().message, "correct this; the other checks need the configuration");
    ok("config", fmt::format("node {} from {}", config->node_id.v,
                             options.config_file.empty() ? "defaults and settings" : options.config_file));
    for (const ConfigNote& note : config->notes()) {
      if (note.level >= TraceLevel::warn) warn("config", note.message, "see docs/reference/configuration.md");
    }
    running_ = std::ranges::any_of(config->log_dirs, is_in_use);
    for (const std::string& directory : config->log_dirs) check_directory(directory);
    check_object_store(*config);
    check_mirror_secrets(config->value("mirror.secrets.dir").text.value_or(""));
    for (const Listener& l : config->listeners) check_listener(*config, l);
    for (const Listener& l : config->controller_listeners) check_listener(*config, l);
    // If the default port is taken, the node uses another one.
    if (config->admin_listener && config->value("admin.listener").source != ConfigSource::default_value)
      check_port(*config->admin_listener, "admin.listener");
    for (const QuorumVoter& voter : config->voters) {
      if (voter.id != config->node_id) check_peer(voter.address);
    }
    for (const HostPort& peer : config->bootstrap_controllers) check_peer(peer);
  }

  bool found_error() const {
    return std::ranges::any_of(findings_, [](const auto& f) { return f.level == "error"; });
  }

  void print_text() const {
    for (const Finding& f : findings_) {
      fmt::print("{:<8} {:<12} {}\n", f.level, f.check, f.found);
      if (!f.advice.empty()) fmt::print("{:<21} -> {}\n", "", f.advice);
    }
  }

  void print_json() const {
    auto all = nlohmann::json::array();
    for (const Finding& f : findings_)
      all.push_back({{"level", f.level}, {"check", f.check}, {"found", f.found}, {"advice", f.advice}});
    fmt::print("{}\n", all.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
  }

 private:
  struct Finding {
    std::string level, check, found, advice;
  };

  void ok(const char* check, const std::string& found) { findings_.push_back({"ok", check, found, ""}); }
  void warn(const char* check, const std::string& found, const std::string& advice) {
    findings_.push_back({"warning", check, found, advice});
  }
  void error(const char* check, const std::string& found, const std::string& advice) {
    findings_.push_back({"error", check, found, advice});
  }
  void warn_unless(bool good, const char* check, const std::string& found, const std::string& advice) {
    good ? ok(check, found) : warn(check, found, advice);
  }

  void check_limits() {
    if (::geteuid() == 0) {
      warn("user", "root may use every file, so permissions are not checked",
           "run this as the broker's user: sudo -u millrace millrace doctor");
    }
    io::raise_descriptor_limit();  // as a broker does
    const uint64_t descriptors = host_.descriptor_limit();
    warn_unless(descriptors >= kAdvisedDescriptors, "limits", fmt::format("{} open files", descriptors),
                fmt::format("allow at least {}: ulimit -Hn, or docker run --ulimit nofile (millrace.service "
                            "sets its own limit)",
                            kAdvisedDescriptors));
    const uint64_t memory_mib = io::memory_bytes_max() >> 20;
    warn_unless(memory_mib >= kAdvisedMemoryMib, "limits", fmt::format("{} MiB of memory", memory_mib),
                fmt::format("allow at least {} MiB; the page cache counts, too", kAdvisedMemoryMib));
    if (rlimit size{}; ::getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur != RLIM_INFINITY)
      warn("limits", fmt::format("files cannot grow beyond {} bytes", size.rlim_cur), "ulimit -f unlimited");
  }

  void check_clock() {
    timex query{};  // no mode bits: only reads
    const int state = ::adjtimex(&query);
    if (state < 0) return warn("clock", "its state cannot be read here", "run timedatectl on the host");
    warn_unless(state != TIME_ERROR, "clock", state != TIME_ERROR ? "synchronized" : "not synchronized",
                "run chrony or systemd-timesyncd; retention, certificates and tokens depend on the time");
  }

  void check_directory(const std::string& directory) {
    const std::string existing = nearest_existing(directory);
    struct statfs disk{};
    if (::access((existing + "/.").c_str(), R_OK | W_OK | X_OK) != 0 ||
        ::statfs(existing.c_str(), &disk) != 0) {
      return error("disk", fmt::format("cannot write to {}: {}", existing, io::posix_message(errno)),
                   "change log.dirs, or: sudo install -d -o millrace -g millrace " + directory);
    }
    for (const auto& [type, why] : kUnsuitableFileSystems) {
      if (type == static_cast<uint32_t>(disk.f_type))
        warn("disk", fmt::format("{} is on {}", directory, why),
             "use a local disk or volume with XFS or ext4");
    }
    const uint64_t free_mib = (disk.f_bavail * static_cast<uint64_t>(disk.f_frsize)) >> 20;
    warn_unless(free_mib >= kAdvisedFreeMib, "disk", fmt::format("{} has {} MiB free", directory, free_mib),
                "add space or shorten the retention; writes are refused below log.dirs.free.bytes.min");
    const Result<double> sync_ms = measure_sync_ms(existing);
    if (!sync_ms.ok()) {
      return warn("disk", fmt::format("a test write in {} failed: {}", existing, sync_ms.error().message),
                  "check the file system and the kernel's log");
    }
    warn_unless(
        *sync_ms <= kAdvisedSyncMs, "disk", fmt::format("{} syncs in {:.1f} ms", directory, *sync_ms),
        "acks=all waits for this: use a faster disk, or log.durability=replicated with three replicas");
  }

  void check_listener(const ServerConfig& config, const Listener& listener) {
    check_port(listener.address, "listeners");
    HostPort advertised = listener.advertised;
    if (advertised.host.empty()) advertised.host = host_.hostname();
    if (advertised.port == 0) advertised.port = listener.address.port;
    check_advertised(listener, advertised);
    if (listener.tls) check_certificates(listener, advertised.host);
    check_keytab(config, listener, advertised.host);
  }

  void check_keytab(const ServerConfig& config, const Listener& listener, const std::string& host) {
    const Result<SaslSettings> sasl = read_sasl_settings(config);
    if (!sasl) return;  // an error of the configuration
    for (const SaslSettings::OfListener& own : sasl->listeners) {
      if (own.name != listener.name || !own.kerberos) continue;
      security::KerberosConfig asked = own.kerberos->config;
      asked.service_name += "@" + host;  // as clients name the broker
      security::MechanismConfig unused;
      const Status usable = net::accept_kerberos(unused, asked, {});
      usable ? ok("kerberos", listener.name + ": the keytab has the broker's key")
             : error("kerberos", listener.name + ": " + usable.error().message,
                     "correct the keytab or advertised.listeners");
      const std::string& principal = asked.principal;
      if (usable && !principal.empty() && !(principal + "@").contains("/" + host + "@"))
        warn("kerberos",
             fmt::format("{}: the broker accepts only {}, but clients ask for the host {}", listener.name,
                         principal, host),
             "correct the principal or advertised.listeners, unless the clients look up the canonical host "
             "name");
    }
  }

  void check_mirror_secrets(const std::string& directory) {
    namespace fs = std::filesystem;
    if (directory.empty()) return;
    std::error_code failure;
    for (fs::directory_iterator at(directory, failure); !failure && at != fs::directory_iterator();
         at.increment(failure)) {
      if (at->path().extension() != ".properties") continue;
      const std::string path = at->path().string();
      struct stat status{};
      if (::stat(path.c_str(), &status) != 0 || ::access(path.c_str(), R_OK) != 0)
        error("mirrors", path + " cannot be read", "let the broker's user read it");
      else if ((status.st_mode & S_IROTH) != 0)
        warn("mirrors", path + " can be read by every user", "chmod o-r " + path);
      else
        ok("mirrors", path + " can be read, but not by every user");
    }
    if (failure)
      error("mirrors", directory + ": " + failure.message(), "create it, or correct mirror.secrets.dir");
  }

  void check_port(const HostPort& at, const std::string& key) {
    const auto bound = net::open_listening_sockets({at.host, at.port}, 1);
    if (bound.ok()) {
      ok("port", at.to_string() + " is free");
    } else if (bound.code() != ErrorCode::address_in_use) {
      error("port", bound.error().message,
            "put an address of this machine and a port above 1023 into " + key);
    } else if (running_) {
      ok("port", at.to_string() + " is in use, and the node is running");
    } else {
      error("port", at.to_string() + " is in use",
            fmt::format("change {}, or stop the program that `ss -ltnp sport = :{}` shows", key, at.port));
    }
    int first = 0;
    int last = 0;
    if (std::ifstream("/proc/sys/net/ipv4/ip_local_port_range") >> first >> last && at.port >= first &&
        at.port <= last) {
      warn("port", fmt::format("an outgoing connection can take port {} while the node is stopped", at.port),
           fmt::format("use a port below {}", first));
    }
  }

  // Only warnings: clients may have another name server than this machine, or come through a forwarded port.
  void check_advertised(const Listener& listener, const HostPort& at) {
    const auto doubt = [&](const std::string& found, const std::string& advice) {
      warn("advertised", listener.name + ": " + found, advice);
    };
    const auto addresses = net::look_up({at.host, at.port});
    if (!addresses.ok())
      return doubt(addresses.error().message, "correct advertised.listeners, or add the name to DNS");
    const std::string address = addresses->front().endpoint().host;
    const std::string found = fmt::format("{} is {}", at.to_string(), address);
    if (is_loopback(address) && !is_loopback(listener.address.host)) {
      return doubt(found + ", which other machines cannot reach",
                   is_loopback(at.host) ? "put this machine's name into advertised.listeners"
                                        : "give the name its real address in /etc/hosts");
    }
    if (!is_loopback(address) && is_loopback(listener.address.host))
      return doubt(found + ", but the listener binds only loopback",
                   "correct listeners or advertised.listeners");
    if (running_ && at.port != 0) {
      if (const auto reached = connect_to(at); !reached.ok())
        return doubt(reached.error().message,
                     "correct advertised.listeners, or open the port in the firewall");
    }
    ok("advertised", listener.name + ": " + found);
  }

  void check_certificates(const Listener& listener, const std::string& host) {
    const auto context = net::TlsContext::load(*listener.tls, net::TlsRole::server);
    if (!context.ok())
      return error("certificate", listener.name + ": " + context.error().message,
                   "correct ssl.* or the files");
    if (!(*context)->names_host(host)) {
      error("certificate", fmt::format("{}: the certificate is not valid for {}", listener.name, host),
            "add this subject alternative name to the certificate, or correct advertised.listeners");
    }
    const int64_t now_ms = io::PosixClock().now().wall_ms;
    const std::string renew = "renew it (millrace secure-init --renew), then: systemctl reload millrace";
    for (const net::CertificateFacts& c : (*context)->chain()) {
      const std::string name = listener.name + ": " + c.subject;
      const int64_t days = (c.not_after_ms - now_ms) / 86'400'000;
      if (now_ms < c.not_before_ms) {
        error("certificate", name + " is not valid yet",
              "check the clocks of this machine and of the issuer");
      } else if (now_ms > c.not_after_ms) {
        error("certificate", name + " has expired", renew);
      } else {
        warn_unless(days >= kAdvisedCertificateDays, "certificate",
                    fmt::format("{} expires in {} day{}", name, days, days == 1 ? "" : "s"), renew);
      }
    }
  }

  void check_object_store(const ServerConfig& config) {
    auto store = open_object_store(config, Trace());
    if (store && *store == nullptr) return;
    // Only the broker writes a marker.
    if (const std::string record = marker_record_path(config); store && ::access(record.c_str(), F_OK) == 0)
      *store = io::make_marked_store(std::move(*store), record);
    const Status works = store ? probe_object_store(**store) : store.error();
    if (works)
      return ok("object store",
                config.text("remote.log.storage.url") + ": an object was written, read, listed and deleted");
    error("object store", works.error().message, "see docs/operating/tiered-storage.md");
  }

  void check_peer(const HostPort& at) {
    const auto reached = connect_to(at);
    if (reached.ok()) return ok("quorum", at.to_string() + " accepts connections");
    warn("quorum", reached.error().message,
         reached.code() == ErrorCode::not_found ? "correct the name, or add it to DNS"
                                                : "start that node, or open the port in the firewall");
  }

  io::PosixHost host_;
  bool running_ = false;  // a broker uses the data directories
  std::vector<Finding> findings_;
};

}  // namespace

int run_doctor(const DaemonOptions& options, bool json) {
  Doctor doctor;
  doctor.examine(options);
  json ? doctor.print_json() : doctor.print_text();
  return doctor.found_error() ? kExitFailed : 0;
}

}  // namespace millrace::server
