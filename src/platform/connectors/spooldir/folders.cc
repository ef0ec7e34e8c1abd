#include "platform/connectors/spooldir/folders.h"

#include <re2/re2.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/binary/crc32c.h"
#include "base/strings/utf8.h"
#include "io/local_file.h"
#include "io/posix_error.h"
#include "platform/connect/api/plugin.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::connectors::spooldir {
namespace {

namespace fs = std::filesystem;

constexpr size_t kListedMax = 10'000;

Error file_error(int number, std::string_view what, const std::string& path) {
  return connect::unavailable(io::posix_error(number, what, path).message);
}

Status sync_path(const fs::path& path) {
  const Status synced = io::sync_local_path(path);
  return synced.ok() ? synced : connect::unavailable(synced.error().message);
}

Status move_file(const fs::path& from, const fs::path& wanted) {
  std::error_code failure;
  fs::create_directories(wanted.parent_path(), failure);
  fs::path to = wanted;
  for (int number = 1; fs::exists(fs::symlink_status(to, failure)); ++number)
    to = fmt::format("{}.{}", wanted.native(), number);
  fs::rename(from, to, failure);
  if (failure == std::errc::cross_device_link) {
    if (fs::copy_file(from, to, failure)) {
      TRY(sync_path(to));
      TRY(sync_path(to.parent_path()));
      fs::remove(from, failure);
    }
    if (failure && failure != std::errc::file_exists)
      ::unlink(to.c_str());  // or each attempt would leave a copy
  }
  return failure ? file_error(failure.value(), "move " + from.native() + " to", to) : Status();
}

}  // namespace

Result<Folders> Folders::of(const service::Options& options, const connect::Context& context) {
  Folders folders;
  folders.context_ = &context;
  folders.policy_ = options.text("cleanup.policy");
  folders.age_ms_ = options.number("file.minimum.age.ms");
  folders.is_recursive_ = options.flag("input.path.walk.recursively");
  folders.keeps_subfolders_ = options.flag("cleanup.policy.maintain.relative.path");
  const auto read = [&](std::string_view key, std::string& path) -> Status {
    TRY_ASSIGN(std::string given, path_setting(options, key, context));
    if (given.ends_with('/')) given.pop_back();
    if (given.empty()) return connect::wrong_setting(key, "a folder is required");
    if (given == folders.input_) return connect::wrong_setting(key, "it must differ from input.path");
    path = given;
    return {};
  };
  TRY(read("input.path", folders.input_));
  if (folders.policy_.starts_with("MOVE")) TRY(read("finished.path", folders.finished_));
  if (!options.flag("halt.on.error")) TRY(read("error.path", folders.error_));
  folders.pattern_ = std::make_shared<RE2>(options.text("input.file.pattern"), RE2::Quiet);
  if (!folders.pattern_->ok())
    return connect::wrong_setting(
        "input.file.pattern", "expected a regular expression such as .*[.]csv: " + folders.pattern_->error());
  folders.order_ = options.list("files.sort.attributes");
  for (const std::string& word : folders.order_) {
    if (!RE2::FullMatch(word, "(Name|Length|LastModified)(Asc|Desc)"))
      return connect::wrong_setting("files.sort.attributes", word + " is not a sort order such as NameAsc");
  }
  return folders;
}

Status Folders::test() const {
  for (const auto& [key, path] :
       {std::pair{"input.path", input_}, {"finished.path", finished_}, {"error.path", error_}}) {
    const int rights = path == input_ && keeps_files() ? R_OK : R_OK | W_OK;
    if (!path.empty() && ::access((path + "/.").c_str(), rights) != 0)
      return file_error(errno, fmt::format("{}: cannot use", key), path);
  }
  return {};
}

bool Folders::is_own(std::string_view name) const {
  const std::string_view base = name.substr(name.rfind('/') + 1);
  return int64_t{crc32c(as_bytes(base))} % std::max(context_->task_count(), 1) == context_->task() &&
         RE2::FullMatch({base.data(), base.size()}, *pattern_);
}

Result<std::optional<File>> Folders::find(const std::string& name) const {
  struct stat facts{};
  if (::lstat(path_of(name).c_str(), &facts) != 0 && errno != ENOENT)
    return file_error(errno, "stat", path_of(name));
  if (!S_ISREG(facts.st_mode)) return std::optional<File>();
  const int64_t seconds = std::clamp<int64_t>(facts.st_mtim.tv_sec, 0, 9'000'000'000);
  return std::optional(File{name, facts.st_size, seconds * 1'000'000'000 + facts.st_mtim.tv_nsec});
}

bool Folders::precedes(const File& a, const File& b) const {
  for (const std::string& word : order_) {
    const auto order = word.starts_with("Name")     ? a.name <=> b.name
                       : word.starts_with("Length") ? a.size <=> b.size
                                                    : a.modified_ns <=> b.modified_ns;
    if (std::is_neq(order)) return std::is_lt(order) == word.ends_with("Asc");
  }
  return a.name < b.name;
}

Result<std::vector<File>> Folders::list(const std::function<bool(const File&)>& wanted,
                                        size_t& misnamed) const {
  misnamed = 0;
  const auto order = std::bind_front(&Folders::precedes, this);
  std::set<File, decltype(order)> files(order);
  std::error_code failure;
  for (fs::recursive_directory_iterator entry(input_, failure), end; !failure && entry != end;
       entry.increment(failure)) {
    const std::string& path = entry->path().native();
    if (!is_recursive_ || path == finished_ || path == error_) entry.disable_recursion_pending();
    const std::string name = path.substr(input_.size() + 1);
    const bool is_text = is_utf8(as_bytes(name));
    if (!is_text) ++misnamed;
    if (!is_text || !is_own(name)) continue;
    TRY_ASSIGN(const std::optional<File> file, find(name));
    if (!file || (age_ms_ > 0 && context_->wall_ms() - file->modified_ns / 1'000'000 < age_ms_) ||
        !wanted(*file))
      continue;
    files.insert(*file);
    if (files.size() > kListedMax) files.erase(std::prev(files.end()));
  }
  if (failure) return file_error(failure.value(), "list", input_);
  return std::vector(files.rbegin(), files.rend());
}

Status Folders::put_away(const File& file, bool is_broken) const {
  const fs::path from = path_of(file.name);
  if (is_broken || !finished_.empty()) {
    fs::path to = is_broken ? error_ : finished_;
    if (!is_broken && policy_ == "MOVEBYDATE")
      to /= serde::iso_time(file.modified_ns / 1'000'000).substr(0, 10);
    if (keeps_subfolders_) to /= fs::path(file.name).parent_path();
    TRY_ASSIGN(to, context_->allowed_path(to.native()));
    TRY(move_file(from, to / from.filename()));
  } else if (::unlink(from.c_str()) != 0) {
    return file_error(errno, "delete", from);
  }
  return sync_path(from.parent_path());
}

}  // namespace millrace::connectors::spooldir
