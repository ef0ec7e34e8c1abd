// A file or a directory of a simulated disk. Its name is stored in the directory that holds it. A directory
// has its current entries, its durable entries, and the changes that are not synced yet.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/world/file_content.h"

namespace millrace::sim {

class Inode {
 public:
  using Children = std::map<std::string, std::shared_ptr<Inode>>;
  struct NameChange {
    enum class Kind : uint8_t { create, remove, rename } kind;
    std::string name, to;
    std::shared_ptr<Inode> inode;  // for a create
  };

  Inode(bool is_directory, size_t device) : is_directory_(is_directory), device_(device) {}

  bool is_directory() const { return is_directory_; }
  size_t device() const { return device_; }
  /// Empty for a directory.
  FileContent& content() { return content_; }
  const FileContent& content() const { return content_; }

  // --- the entries of a directory ---
  const Children& children() const { return children_; }
  const Children& durable_children() const { return durable_children_; }
  void change(NameChange name_change);
  void sync_names();
  /// Returns the subdirectory `name`, which is created if necessary. It is durable and belongs to `device`.
  std::shared_ptr<Inode> mount(const std::string& name, size_t device);
  /// Damage: removes one entry, or all of them, also from the medium.
  void lose_child(const std::string& name);
  void lose_children();

  // --- this inode and everything below it ---
  /// Gives this directory a copy of the entries of `other`, as a file system that was synced and unmounted.
  void copy_from(const Inode& other);
  /// Unless `lossless`, drops a random part of the changes that are not synced. Skips the inodes in `seen`.
  void cut_power(bool lossless, Dice& dice, DiskCounters& counters, std::set<Inode*>& seen);
  /// Drops all files from the page cache.
  void evict_all();
  uint64_t total_bytes() const;
  /// Adds the paths of all files to `out`. `path` is the path of this directory.
  void list_files(const std::string& path, std::vector<std::string>& out) const;

 private:
  static void apply(Children& children, const NameChange& change);

  const bool is_directory_;
  size_t device_;
  FileContent content_;
  Children children_;
  Children durable_children_;
  std::vector<NameChange> pending_names_;
};

}  // namespace millrace::sim
