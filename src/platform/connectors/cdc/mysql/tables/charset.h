// The character sets of MySQL and MariaDB, and their conversion to UTF-8.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>

#include "base/result.h"
#include "platform/serde/arena.h"

namespace millrace::connectors::cdc::mysql {

/// For the name of a character set or of a collation, in any case: "utf8_bin" gives "utf8mb3". Empty if there is none.
std::string_view charset_named(std::string_view name);
/// Empty if the number is not known.
std::string_view charset_of_collation(uint64_t collation);
/// 1 for a name that is not known.
int32_t character_bytes_max(std::string_view charset);

class Charset {
 public:
  /// Refers to `bytes` or to the arena. A character that Unicode does not have becomes '?', as in the server.
  std::string_view to_utf8(std::string_view bytes, serde::Arena& arena) const;

 private:
  friend class Charsets;

  /// Both remove a character from `bytes`, which is not empty, and return its code point.
  char32_t take_mapped(std::string_view& bytes) const;
  char32_t take_wide(std::string_view& bytes) const;

  size_t unit_bytes_ = 1;  // 2 for UTF-16 and 4 for UTF-32, which need no tables
  bool is_little_endian_ = false;
  bool keeps_ascii_ = false;
  std::array<std::optional<char32_t>, 256> single_{};
  std::vector<std::pair<uint32_t, char32_t>>
      multiple_;  // in the order of their bytes, read as a big-endian number
};

/// The tables come from the server, because its character sets differ from the standards that they are named after, and
/// so from iconv: latin1 is Windows-1252 with five more characters, and big5, sjis, ujis and gb18030 differ, too.
class Charsets {
 public:
  /// Gives the value of an SQL expression.
  using Evaluate = std::function<Result<std::string>(const std::string& expression)>;

  explicit Charsets(Evaluate evaluate) : evaluate_(std::move(evaluate)) {}
  /// Null if the bytes need no conversion. Errors: invalid_config, and those of `evaluate`.
  Result<std::shared_ptr<const Charset>> find(std::string_view name);
  Result<std::string> to_utf8(std::string_view name, std::string_view bytes);

 private:
  Evaluate evaluate_;
  std::map<std::string, std::shared_ptr<const Charset>, std::less<>> known_;
};

}  // namespace millrace::connectors::cdc::mysql
