#include "platform/serde/json_schema/uri.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::serde::json_schema {
namespace {

// Includes the colon; 0 if there is no scheme.
size_t scheme_size(std::string_view uri) {
  const size_t end = uri.find_first_of(":/?");
  return end != uri.npos && uri[end] == ':' ? end + 1 : 0;
}

std::string without_dot_segments(std::string_view path) {
  std::string result = take_prefix(path, "/") ? "/" : "";
  while (!path.empty()) {
    const bool is_folder = path.contains('/');
    const std::string_view segment = take_until(path, '/');
    if (segment == "..") {
      if (result.size() > 1) result.resize(result.rfind('/', result.size() - 2) + 1);
    } else if (segment != ".") {
      result.append(segment).append(is_folder ? "/" : "");
    }
  }
  return result;
}

}  // namespace

std::string resolve_uri(std::string_view base, std::string_view reference) {
  if (reference.empty()) return std::string(base);
  if (scheme_size(reference) > 0) return std::string(reference);
  base = base.substr(0, base.find('?'));
  if (reference.starts_with('?')) return std::string(base).append(reference);
  size_t path_start = scheme_size(base);
  if (reference.starts_with("//")) return std::string(base.substr(0, path_start)).append(reference);
  const bool has_authority = base.substr(path_start).starts_with("//");
  if (has_authority) path_start = std::min(base.find('/', path_start + 2), base.size());
  std::string path(has_authority && path_start == base.size() ? "/" : base.substr(path_start));
  path.resize(reference.starts_with('/') ? 0 : path.rfind('/') + 1);
  return std::string(base.substr(0, path_start)).append(without_dot_segments(path.append(reference)));
}

std::string decode_pointer_token(std::string_view token) {
  std::string result;
  bool after_tilde = false;
  for (size_t i = 0; i < token.size(); ++i) {
    char c = token[i];
    const std::string_view hex = c == '%' ? token.substr(i + 1, 2) : "";
    if (const auto byte = parse_integer<uint8_t>(hex, 0, 255, 16); byte && hex.size() == 2) {
      c = static_cast<char>(*byte);
      i += 2;
    }
    if (after_tilde && (c == '0' || c == '1')) {
      result.back() = c == '0' ? '~' : '/';
    } else {
      result += c;
    }
    after_tilde = c == '~';
  }
  return result;
}

}  // namespace millrace::serde::json_schema
