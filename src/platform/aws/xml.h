// The little XML that the answers of S3 and STS need.
#pragma once

#include <fmt/format.h>

#include <utility>

namespace millrace::aws {

/// The content of the next element of this name, still escaped. Removes all up to its end from `xml`.
inline std::string_view take_element(std::string_view& xml, std::string_view name) {
  const size_t start = xml.find(fmt::format("<{}>", name));
  const size_t end = xml.find(fmt::format("</{}>", name), start);
  const std::string_view all = std::exchange(xml, end == std::string_view::npos ? "" : xml.substr(end));
  return xml.empty() ? "" : all.substr(0, end).substr(start + name.size() + 2);
}

inline std::string element_of(std::string_view xml, std::string_view name) {
  return std::string(take_element(xml, name));
}

}  // namespace millrace::aws
