#include "io/copied_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <filesystem>
#include <ranges>
#include <set>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_disk.h"
#include "io/posix_error.h"

namespace millrace::io {
namespace {

constexpr std::string_view kIdentityFile = "disk-identity";
constexpr uint32_t kZfsMagic = 0x2fc12fc1;
constexpr int kDeviceLayersMax = 8;
// Of virtio, NVMe, SCSI and Ceph devices, logical volumes, RAIDs and images. The number of a device can change at each boot.
constexpr std::array kSerialFiles{"serial",          "device/serial", "wwid",    "device/wwid",
                                  "device/image_id", "dm/uuid",       "md/uuid", "loop/backing_file"};

using Serials = std::map<std::string, std::set<std::string>>;

// A snapshot of a cloud's volume keeps the ids of the logical volumes on it, so the devices below count, too.
void add_serials(std::filesystem::path device, int layers, Serials& serials) {
  std::error_code failed;
  if (std::filesystem::exists(device / "partition", failed)) device /= "..";
  for (const char* name : kSerialFiles) {
    Result<std::string> text = read_local_file(device / name);
    if (!text) continue;
    std::erase_if(*text, [](unsigned char c) { return std::isprint(c) == 0; });
    if (!trim(*text).empty()) serials[name].emplace(trim(*text));
  }
  if (layers == 1) return;
  for (std::filesystem::directory_iterator below(device / "slaves", failed), end; !failed && below != end;
       below.increment(failed))
    add_serials(below->path(), layers - 1, serials);
}

std::string identity_text(const DiskIdentity& identity) {
  std::string text;
  for (const auto& [name, value] : identity) text += fmt::format("{}={}\n", name, value);
  return text;
}

Result<DiskIdentity> read_identity(const std::string& path) {
  TRY_ASSIGN(const std::string text, read_local_file(path));
  DiskIdentity identity;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line(part);
    if (const size_t at = line.find('='); at != std::string_view::npos)
      identity.emplace(line.substr(0, at), line.substr(at + 1));
  }
  return identity;
}

}  // namespace

Result<DiskIdentity> disk_identity_of(const std::string& path, const std::string& devices) {
  struct statx file{};
  struct statfs system{};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME | STATX_INO, &file) != 0 ||
      ::statfs(path.c_str(), &system) != 0)
    return posix_error(errno, "cannot examine", path);
  const auto type = static_cast<uint32_t>(system.f_type);
  DiskIdentity identity{
      {"type", fmt::format("{:x}", type)}};  // an overlay shows the times of the files below it
  if ((file.stx_mask & STATX_BTIME) != 0)
    identity["created"] = fmt::format("{}.{:09}", file.stx_btime.tv_sec, file.stx_btime.tv_nsec);
  // These two may number their files anew at each mount.
  if (type != FUSE_SUPER_MAGIC && type != OVERLAYFS_SUPER_MAGIC)
    identity["inode"] = std::to_string(file.stx_ino);
  // Their snapshots share the device. Other file systems may derive this id from the number of the device.
  if (type == BTRFS_SUPER_MAGIC || type == kZfsMagic)
    identity["subvolume"] = fmt::format("{:x}", std::bit_cast<uint64_t>(system.f_fsid));
  Serials serials;
  add_serials(fmt::format("{}/{}:{}", devices, file.stx_dev_major, file.stx_dev_minor), kDeviceLayersMax,
              serials);
  for (const auto& [name, values] : serials) identity[name] = fmt::to_string(fmt::join(values, "\t"));
  return identity;
}

bool is_other_disk(const DiskIdentity& recorded, const DiskIdentity& found) {
  return std::ranges::any_of(recorded, [&](const auto& fact) {
    const auto now = found.find(fact.first);
    if (now == found.end()) return false;
    // A logical volume or a RAID stays the same when some of its disks are added or replaced.
    return std::ranges::none_of(std::views::split(fact.second, '\t'), [&](const auto& before) {
      return std::ranges::any_of(std::views::split(now->second, '\t'),
                                 [&](const auto& value) { return std::ranges::equal(before, value); });
    });
  });
}

Status notice_copy(const std::string& directory) {
  const std::string path = join_path(directory, kIdentityFile);
  const Result<DiskIdentity> recorded = read_identity(path);
  if (recorded.code() == ErrorCode::not_found) return {};
  const Result<DiskIdentity> found = disk_identity_of(path);
  if (recorded && found && !is_other_disk(*recorded, *found)) return {};
  if (::rename(path.c_str(), join_path(directory, kCopiedFile).c_str()) != 0)
    return posix_error(errno, "cannot rename", path);
  return sync_local_path(directory);
}

// A file keeps its identity when it is renamed.
Status record_disk_identity(const std::string& directory) {
  const std::string path = join_path(directory, kIdentityFile);
  const Result<DiskIdentity> recorded = read_identity(path);
  const Result<DiskIdentity> found = disk_identity_of(path);
  if (recorded && found && *recorded == *found) return {};
  PosixDisk disk(PosixDiskOptions{4, 1});
  const std::string draft = path + ".tmp";
  TRY(disk.remove_if_exists(draft));
  TRY_ASSIGN(const std::shared_ptr<File> file, disk.open(draft, OpenMode::create_new));
  TRY_ASSIGN(const DiskIdentity identity, disk_identity_of(draft));
  TRY(file->write_at(0, as_bytes(identity_text(identity))));
  TRY(file->sync());
  TRY(disk.rename(draft, path));
  return disk.sync_directory(directory);
}

}  // namespace millrace::io
