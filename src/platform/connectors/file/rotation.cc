#include "platform/connectors/file/rotation.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "io/descriptor.h"

namespace millrace::connectors {
namespace {

struct Relative {
  std::string path;
  struct stat facts;
};

/// The regular files whose names begin like that of `path`: app.log.1, app.1.log and app-2026.log for app.log. A link
/// could lead out of the allowed folders.
std::vector<Relative> relatives_of(const std::filesystem::path& path) {
  constexpr size_t kRelativesMax = 10'000;
  std::vector<Relative> found;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(path.parent_path(), failure), end;
       !failure && entry != end && found.size() < kRelativesMax; entry.increment(failure)) {
    Relative relative{entry->path(), {}};
    if (entry->path().filename().native().starts_with(path.stem().native()) &&
        ::lstat(relative.path.c_str(), &relative.facts) == 0 && S_ISREG(relative.facts.st_mode))
      found.push_back(std::move(relative));
  }
  return found;
}

bool has_head(const std::string& path, std::string_view head) {
  const io::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW));
  const size_t size = parse_integer<size_t>(head.substr(0, head.find('-'))).value_or(0);
  return file.get() >= 0 && head_of(start_of_file(file.get()).substr(0, size)) == head;
}

std::string without_digits(std::string name) {
  std::erase_if(name, [](char c) { return c >= '0' && c <= '9'; });
  return name;
}

/// Of two files with the same time, that with the higher number is the older one.
bool was_written_before(const Relative& a, const Relative& b) {
  return std::tie(a.facts.st_mtim.tv_sec, a.facts.st_mtim.tv_nsec, b.path) <
         std::tie(b.facts.st_mtim.tv_sec, b.facts.st_mtim.tv_nsec, a.path);
}

}  // namespace

std::string start_of_file(int descriptor) {
  std::array<uint8_t, kHeadBytesMax> bytes{};
  return std::string(as_text(ByteView(bytes).first(io::pread_all(descriptor, 0, bytes).value_or(0))));
}

std::string head_of(std::string_view start) {
  return fmt::format("{}-{:08x}", start.size(), crc32c(as_bytes(start)));
}

std::string find_rotated(const std::string& path, const FileTrail& trail) {
  if (trail.head.empty()) return path;
  std::string found;
  for (const Relative& relative : relatives_of(path)) {
    if (relative.facts.st_size < trail.position || !has_head(relative.path, trail.head)) continue;
    if (std::to_string(relative.facts.st_ino) == trail.inode) return relative.path;
    // Every file has an empty head.
    if (trail.position > 0 && found != path) found = relative.path;
  }
  return found;
}

std::string next_rotated(const std::string& path, const struct stat& finished) {
  const std::vector<Relative> relatives = relatives_of(path);
  const auto own =
      std::ranges::find(relatives, finished.st_ino, [](const Relative& r) { return r.facts.st_ino; });
  if (own == relatives.end()) return path;
  const Relative* next = nullptr;
  for (const Relative& other : relatives) {
    if (other.path != path && without_digits(other.path) == without_digits(own->path) &&
        was_written_before(*own, other) && (next == nullptr || was_written_before(other, *next)))
      next = &other;
  }
  return next != nullptr ? next->path : path;
}

bool has_compressed_rotation(const std::string& path) {
  return std::ranges::any_of(relatives_of(path), [](const Relative& relative) {
    return std::ranges::contains(split_list(".gz,.bz2,.xz,.zst,.lz4,.zip"),
                                 std::filesystem::path(relative.path).extension().native());
  });
}

}  // namespace millrace::connectors
