#include "io/local_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "io/descriptor.h"
#include "io/posix_error.h"

namespace millrace::io {
namespace {

Result<std::string> read_regular_file(int descriptor, const std::string& path, size_t mib_max) {
  struct stat facts{};
  if (::fstat(descriptor, &facts) != 0 || !S_ISREG(facts.st_mode))
    return Error(ErrorCode::io_error, path + " is not a regular file");
  std::string content;
  while (content.size() <= mib_max << 20) {
    char piece[8192];
    const ssize_t got = ::read(descriptor, piece, sizeof(piece));
    if (got == 0) return content;
    if (got < 0 && errno != EINTR) return posix_error(errno, "cannot read", path);
    if (got > 0) content.append(piece, static_cast<size_t>(got));
  }
  return Error(ErrorCode::limit_exceeded, path + " is larger than " + std::to_string(mib_max) + " MiB");
}

}  // namespace

Result<std::string> read_local_file_up_to(const std::string& path, size_t mib_max) {
  // Without O_NONBLOCK, opening a named pipe would wait for a writer.
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  if (descriptor < 0) return posix_error(errno, "cannot open", path);
  Result<std::string> content = read_regular_file(descriptor, path, mib_max);
  ::close(descriptor);
  return content;
}

Status sync_local_path(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() >= 0 && (::fsync(file.get()) == 0 || errno == EINVAL)) return {};
  return posix_error(errno, "cannot sync", path);
}

bool is_world_readable(const std::string& path) {
  const auto allows = [](const std::filesystem::path& entry, mode_t bit) {
    struct stat facts{};
    return ::stat(entry.c_str(), &facts) == 0 && (facts.st_mode & bit) != 0;
  };
  std::error_code failed;
  std::filesystem::path at = std::filesystem::canonical(path, failed);
  if (failed || !allows(at, S_IROTH)) return false;
  while (at.has_relative_path()) {
    at = at.parent_path();
    if (!allows(at, S_IXOTH)) return false;
  }
  return true;
}

}  // namespace millrace::io
