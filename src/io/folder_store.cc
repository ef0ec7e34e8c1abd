#include "io/folder_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "io/descriptor.h"
#include "io/posix_disk.h"
#include "io/posix_error.h"

namespace millrace::io {
namespace {

class FolderStore final : public BlockingStore {
 public:
  explicit FolderStore(std::string_view root) : root_(without_trailing_slash(root)) {}

  Status put(const std::string& key, const Payload& content) override {
    TRY(check_root());
    const std::string path = join_path(root_, key);
    // It is listed like an object, so the collector finds it after a crash.
    const std::string partial = path + ".tmp";
    TRY(make_folders(key));
    if (Status written = write(partial, content); !written.ok()) {
      (void)disk_.remove(partial);  // the first error is the one to report
      return written;
    }
    TRY(disk_.rename(partial, path));
    for (std::string name = path; name.size() > root_.size();)
      TRY(disk_.sync_directory(name = parent_path(name)));
    return {};
  }

  // Objects are not read through `disk_`, which opens one file at a time: one slow object would delay all requests.
  Result<Slice> get(const std::string& key, uint64_t position, size_t size) override {
    TRY(check_root());
    const std::string path = join_path(root_, key);
    const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (file.get() < 0) {
      const int number = errno;
      TRY(check_root());
      return posix_error(number, "open", path);
    }
    const std::shared_ptr<uint8_t[]> bytes = std::make_unique_for_overwrite<uint8_t[]>(size);
    const std::expected<size_t, int> count = pread_all(file.get(), position, {bytes.get(), size});
    if (!count) return posix_error(count.error(), "read", path);
    return Slice(bytes, {bytes.get(), *count});
  }

  Result<ObjectListing> list(const std::string& folder, const std::string& after) override {
    TRY(check_root());
    Result<ObjectListing> listing = read_folder(folder, after);
    TRY(check_root());
    return listing;
  }

  Status remove(const std::string& key) override {
    TRY(check_root());
    std::string path = join_path(root_, key);
    TRY(disk_.remove_if_exists(path));
    TRY(check_root());
    // A bucket has no empty folders either. A put that loses its folder in this way fails, and is repeated.
    do {
      path = parent_path(path);
    } while (path.size() > root_.size() && ::rmdir(path.c_str()) == 0);
    return {};
  }

 private:
  static constexpr size_t kListedMax = 10'000;
  static constexpr size_t kOpenFilesMax = 128;

  // Also call it after something was not found: the volume can go away at any moment.
  Status check_root() {
    if (disk_.exists(root_)) return {};
    return Error(
        ErrorCode::io_error,
        "the directory " + root_ + " does not exist; mount its volume, or create it if the store is new");
  }

  // Disk::make_directories() would also create the root, if its volume has gone away since the check.
  Status make_folders(const std::string& key) const {
    for (size_t end = key.find('/'); end != std::string::npos; end = key.find('/', end + 1)) {
      const std::string path = join_path(root_, key.substr(0, end));
      if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST)
        return posix_error(errno, "make directory", path);
    }
    return {};
  }

  Result<ObjectListing> read_folder(const std::string& folder, const std::string& after) {
    ObjectListing listing;
    const auto entries = disk_.list(join_path(root_, folder));
    if (entries.code() == ErrorCode::not_found) return listing;
    TRY(entries);
    for (const DirectoryEntry& entry : *entries) {
      const std::string key = folder + entry.name;
      if (folder.empty() && entry.is_directory) listing.objects.push_back({key + "/"});
      if (folder.empty() || entry.is_directory || key <= after) continue;
      const std::string path = join_path(root_, key);
      struct stat status{};
      if (::stat(path.c_str(), &status) != 0) {
        if (errno == ENOENT) continue;
        return posix_error(errno, "stat", path);
      }
      listing.objects.push_back({key, static_cast<uint64_t>(status.st_size)});
      if (listing.objects.size() < kListedMax) continue;
      listing.next = key;
      break;
    }
    return listing;
  }

  Status write(const std::string& path, const Payload& content) {
    std::vector<ByteView> parts;
    for (const Payload::Piece& part : content.pieces()) parts.push_back(std::get<Slice>(part).view());
    TRY(disk_.remove_if_exists(path));
    TRY_ASSIGN(const auto file, disk_.open(path, OpenMode::create_new));
    TRY(file->write_at(0, parts));
    TRY(file->sync());
    file->forget_cached(0, content.size());
    return {};
  }

  const std::string root_;
  PosixDisk disk_{
      PosixDiskOptions{kOpenFilesMax, 1}};  // its own, so that its errors take no data directory offline
};

}  // namespace

std::unique_ptr<BlockingStore> make_folder_store(std::string_view root) {
  return std::make_unique<FolderStore>(root);
}

}  // namespace millrace::io
