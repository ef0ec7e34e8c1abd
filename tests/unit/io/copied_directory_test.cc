// A data directory, and its copies.
#include "io/copied_directory.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <filesystem>
#include <fstream>

#include "io/disk.h"
#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::io {
namespace {

bool starts_as_copy(const std::string& directory) {
  REQUIRE(notice_copy(directory).ok());
  REQUIRE(record_disk_identity(directory).ok());
  return std::filesystem::remove(join_path(directory, kCopiedFile));
}

TEST_CASE("copied directory: a copy is noticed once, also at the path of the original", "[io]") {
  const TempDirectory top;
  std::filesystem::create_directory(top.at("data"));
  CHECK_FALSE(starts_as_copy(top.at("data")));
  CHECK_FALSE(starts_as_copy(top.at("data")));
  std::filesystem::rename(top.at("data"), top.at("original"));
  std::filesystem::copy(top.at("original"), top.at("data"));
  CHECK(starts_as_copy(top.at("data")));
  CHECK_FALSE(starts_as_copy(top.at("data")));
  CHECK_FALSE(starts_as_copy(top.at("original")));
}

TEST_CASE("copied directory: only facts that both identities have are compared", "[io]") {
  const DiskIdentity recorded{{"inode", "7"}, {"serial", "vol-1"}};
  CHECK_FALSE(is_other_disk(recorded, recorded));
  CHECK_FALSE(is_other_disk(recorded, {{"inode", "7"}}));
  CHECK_FALSE(is_other_disk(recorded, {{"inode", "7"}, {"serial", "vol-1"}, {"wwid", "x"}}));
  CHECK(is_other_disk(recorded, {{"inode", "7"}, {"serial", "vol-2"}}));
  CHECK(is_other_disk(recorded, {{"inode", "8"}}));
  CHECK_FALSE(is_other_disk(recorded, {{"serial", "vol-0\tvol-1"}}));
  CHECK(is_other_disk(recorded, {{"serial", "vol-2\tvol-3"}}));
}

TEST_CASE("copied directory: a logical volume has the serial numbers of the disks below it", "[io]") {
  const TempDirectory top;
  const auto put = [&](const std::string& name, const std::string& text) {
    std::filesystem::create_directories(parent_path(top.at(name)));
    std::ofstream(top.at(name)) << text;
  };
  struct stat facts{};
  REQUIRE(::stat(top.path().c_str(), &facts) == 0);
  const std::string volume = fmt::format("{}:{}", major(facts.st_dev), minor(facts.st_dev));
  put(volume + "/dm/uuid", "LVM-abc\n");
  put(volume + "/slaves/nvme2n1/device/serial", "vol-2   \n");
  put("nvme1n1/device/serial", "vol-1   \n");
  put("nvme1n1/serial", "\n");
  put("nvme1n1/nvme1n1p1/partition", "1\n");
  std::filesystem::create_directory_symlink(top.at("nvme1n1/nvme1n1p1"),
                                            top.at(volume + "/slaves/nvme1n1p1"));

  const Result<DiskIdentity> identity = disk_identity_of(top.path(), top.path());
  REQUIRE(identity.ok());
  CHECK(identity->at("dm/uuid") == "LVM-abc");
  CHECK(identity->at("device/serial") == "vol-1\tvol-2");
  CHECK_FALSE(identity->contains("serial"));
}

}  // namespace
}  // namespace millrace::io
