// `millrace debug-bundle`: a .tar.gz file with the output of the tool's other commands and the brokers' reports.
//
// The bundle has no secrets because it consists of the brokers' responses, which never contain one, and of a
// fixed list of files in /proc. No configuration file, environment or command line is copied.
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>

#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/cluster_status.h"
#include "cli/groups/group_commands.h"
#include "cli/groups/transaction_commands.h"
#include "cli/monitoring/monitoring_commands.h"
#include "cli/output/json.h"
#include "cli/perf/process_cost.h"
#include "cli/topics/config_commands.h"
#include "cli/topics/partition_commands.h"
#include "cli/topics/topic_commands.h"
#include "client/admin/cluster/cluster_state.h"
#include "client/admin/cluster/reports.h"
#include "io/posix_clock.h"
#include "io/posix_error.h"
#include "millrace/version.h"

namespace millrace::cli {
namespace {

constexpr size_t kBundleDetailsMax = 500;  // topics, and groups, that are described one by one

/// Keeps everything that is written to a descriptor in memory, as long as this object exists.
class CapturedOutput {
 public:
  explicit CapturedOutput(int descriptor) : descriptor_(descriptor) { ::dup2(memory_, descriptor_); }
  CapturedOutput(const CapturedOutput&) = delete;
  ~CapturedOutput() {
    ::dup2(original_, descriptor_);
    ::close(original_);
    ::close(memory_);
  }
  std::string text() const { return perf::proc_file_text(fmt::format("/proc/self/fd/{}", memory_)); }

 private:
  const int descriptor_;
  const int original_ = ::dup(descriptor_);
  const int memory_ = ::memfd_create("output", MFD_CLOEXEC);
};

/// One file in POSIX ustar format. `name` has less than 100 bytes.
std::string tar_entry(const std::string& name, const std::string& content, int64_t unix_s) {
  constexpr size_t kBlock = 512;
  std::string entry(kBlock, '\0');
  const auto put = [&entry](size_t at, std::string_view field) { field.copy(&entry[at], field.size()); };
  put(0, name);
  put(100, fmt::format("0000600 0000000 0000000 {:011o} {:011o} {:8}0", content.size(), unix_s, ""));
  put(257, "ustar");
  put(263, "00");
  unsigned checksum = 0;
  for (const char c : entry) checksum += static_cast<unsigned char>(c);
  put(148, fmt::format("{:07o}", checksum));
  entry += content;
  entry.resize((entry.size() + kBlock - 1) / kBlock * kBlock);
  return entry;
}

/// A part that cannot be collected is noted in errors.txt, and does not stop the others.
class BundleContents {
 public:
  explicit BundleContents(CommandContext context) : context_(std::move(context)) {
    context_.output = Output::json;
    context_.connection.timeout_ms = std::min<int64_t>(context_.connection.timeout_ms, 5'000);
  }

  /// Errors: no broker answered; cancelled.
  Status collect(int64_t pause_ms) {
    files_["local/version.txt"] = std::string(kVersion) + "\n";
    for (const char* path :
         {"version", "loadavg", "meminfo", "diskstats", "net/sockstat", "pressure/cpu", "pressure/io"})
      files_[fmt::format("local/proc/{}", path)] = perf::proc_file_text(fmt::format("/proc/{}", path));
    TRY_ASSIGN(const std::vector<int32_t> brokers, collect_reports(pause_ms));
    for (const int32_t id : brokers) {
      ConfigGet config;
      config.resource.broker = id;
      config.all = true;
      add(fmt::format("broker-{}/config.json", id), config);
    }
    add("cluster.json", ClusterInfo{});
    add("status.json", ClusterStatus{});
    add("directories.json", ClusterDirs{});
    add("partitions.json", PartitionList{});
    add("transactions.json", TransactionList{});
    add("topics.json", TopicList{true});
    const std::vector<std::string> topics = listed("topics.json", "topic");
    if (!topics.empty()) add("topic-details.json", TopicDescribe{topics});
    for (size_t i = 0; i < topics.size(); ++i) {
      ConfigGet config;
      config.resource.topic = topics[i];
      std::string file = fmt::format("{}-{}.json", i, topics[i].substr(0, 60));
      std::erase(file, '/');
      if (!add("topic-configs/" + file, config)) break;  // so that timeouts do not add up
    }
    add("groups.json", GroupList{});
    if (auto names = listed("groups.json", "group"); !names.empty())
      add("group-details.json", GroupDescribe{names});
    return interrupted_ ? Status(ErrorCode::cancelled) : Status();
  }

  const std::map<std::string, std::string>& files() const { return files_; }

 private:
  void note(const std::string& part, std::string_view problem) {
    files_["errors.txt"] += fmt::format("{}: {}\n", part, problem);
  }

  /// Returns the brokers that are alive.
  Result<std::vector<int32_t>> collect_reports(int64_t pause_ms) {
    TRY_ASSIGN(const auto session, Session::open(context_.connection));
    TRY_ASSIGN(const auto brokers, read_brokers(*session));
    std::vector<int32_t> alive;
    for (const auto& [id, broker] : brokers) {
      if (broker.alive) {
        alive.push_back(id);
      } else {
        note(fmt::format("broker-{}", id), "the broker is down");
      }
    }
    const auto read_all = [&](std::string_view report, std::string_view file) {
      for (const int32_t id : alive) {
        const std::string name = fmt::format("broker-{}/{}", id, file);
        if (const Result<std::string> text = client::read_report(*session, id, report); text.ok()) {
          files_[name] = fmt::format("# read at {}\n{}", utc_time(session->wall_ms()), *text);
        } else {
          note(name, error_name(text.code()));
        }
      }
    };
    read_all(kLogReport, "log.txt");
    read_all(kMetricsReport, "metrics-1.txt");
    TRY(session->pause(pause_ms));
    read_all(kMetricsReport, "metrics-2.txt");
    interrupted_ = session->interrupts().arrived();
    return alive;
  }

  /// Runs a command, and keeps its output as the file `name`. False: it failed.
  template <class Command>
  bool add(const std::string& name, const Command& command) {
    if (interrupted_) return false;
    progress(printable(name));
    const CapturedOutput out(STDOUT_FILENO);
    const CapturedOutput complaints(STDERR_FILENO);
    const ExitCode code = conclude(execute(command, context_));
    files_[name] = out.text();
    if (code != ExitCode::ok) note(name, complaints.text());
    interrupted_ = code == ExitCode::interrupted;
    return code == ExitCode::ok;
  }

  /// One column of the table in the file `name`.
  std::vector<std::string> listed(const std::string& name, const char* field) {
    const Json rows = Json::parse(files_[name], nullptr, false);
    std::vector<std::string> values;
    for (size_t i = 0; rows.is_array() && i < std::min(rows.size(), kBundleDetailsMax); ++i)
      values.push_back(rows[i].value(field, ""));
    return values;
  }

  CommandContext context_;
  std::map<std::string, std::string> files_;
  bool interrupted_ = false;
};

/// Never replaces a file. Errors: io_error.
Status write_bundle(const std::string& path, const BundleContents& contents, int64_t unix_s) {
  std::string tar;
  for (const auto& [name, text] : contents.files()) tar += tar_entry("millrace-debug/" + name, text, unix_s);
  tar.append(1024, '\0');
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (const gzFile file = ::gzdopen(descriptor, "wb")) {
    const bool written = ::gzfwrite(tar.data(), tar.size(), 1, file) == 1;
    if (::gzclose(file) == Z_OK && written) return {};
  }
  const Error error(ErrorCode::io_error, path + ": " + io::posix_message(errno));
  if (descriptor >= 0) ::unlink(path.c_str());
  return error;
}

}  // namespace

Status execute(const DebugBundle& options, const CommandContext& context) {
  const int64_t wall_ms = io::PosixClock().now().wall_ms;
  std::string path = fmt::format("millrace-debug-{:.19}.tar.gz", utc_time(wall_ms));
  std::erase(path, ':');  // tar takes the text before a colon for a host name
  if (!options.file.empty()) path = options.file;

  BundleContents contents(context);
  Status done = contents.collect(static_cast<int64_t>(options.seconds * 1000));
  progress("");
  if (done.ok()) done = write_bundle(path, contents, wall_ms / 1000);
  TRY(done);
  Table table({{"file", "FILE"}, {"complete", "COMPLETE"}});
  const bool complete = !contents.files().contains("errors.txt");
  table.add({path, complete});
  if (!complete) complain("some parts are missing; errors.txt in the bundle names them");
  return print(table.render(context.output));
}

}  // namespace millrace::cli
