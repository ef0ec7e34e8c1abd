// The input folder, and the folders to which files are moved. A file is named by its path within the input folder.
#pragma once

#include "platform/connect/api/plugin.h"

namespace re2 {
class RE2;
}

namespace millrace::connectors::spooldir {

/// Two files of one name are the same if their sizes and times are. Inode numbers differ between the workers.
struct File {
  std::string name;
  int64_t size = 0;
  int64_t modified_ns = 0;
  bool operator==(const File&) const = default;
};

/// Errors of the file system are unavailable(): a folder can be mounted, or space freed, while the task waits.
class Folders {
 public:
  /// Error: wrong_setting().
  static Result<Folders> of(const service::Options& options, const connect::Context& context);
  /// Whether the folders exist and can be used.
  Status test() const;

  const std::string& input() const { return input_; }
  std::string path_of(const std::string& name) const { return input_ + "/" + name; }
  bool keeps_files() const { return policy_ == "NONE"; }
  /// Whether the name fits the pattern and belongs to this task.
  bool is_own(std::string_view name) const;
  /// Nothing if it is missing or no regular file.
  Result<std::optional<File>> find(const std::string& name) const;
  /// The first 10,000 own files that are old enough and `wanted`, the first one last. Counts in `misnamed`
  /// the names that are not UTF-8, which neither the pattern nor an offset can hold.
  Result<std::vector<File>> list(const std::function<bool(const File&)>& wanted, size_t& misnamed) const;
  /// Moves or deletes the file, durably. No other file is replaced: the name gets a number instead.
  Status put_away(const File& file, bool is_broken) const;

 private:
  bool precedes(const File& a, const File& b) const;

  const connect::Context* context_ = nullptr;
  std::string input_;
  std::string finished_;  // empty if it is not used, as is error_
  std::string error_;
  std::string policy_;
  std::shared_ptr<const re2::RE2> pattern_;
  std::vector<std::string> order_;
  int64_t age_ms_ = 0;
  bool is_recursive_ = false;
  bool keeps_subfolders_ = false;
};

}  // namespace millrace::connectors::spooldir
