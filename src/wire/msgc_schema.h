// The schema model and parser of msgc, which generates the message codecs from proto/kafka (see the README
// there). msgc runs only on the build machine; it stops at the first error and prints file:line.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace millrace::msgc {

/// Versions first..last, both included. `last` is kOpen for a range written "3+" until the parser limits it.
struct Range {
  static constexpr int kOpen = 32767;
  int first = 0;
  int last = kOpen;
  bool has(int v) const { return v >= first && v <= last; }
  /// Whether `r` is not empty and lies inside this range.
  bool covers(const Range& r) const { return first <= r.first && r.first <= r.last && r.last <= last; }
  bool operator==(const Range&) const = default;
};

enum class Kind : uint8_t {
  boolean,
  int8,
  int16,
  uint16,
  int32,
  uint32,
  int64,
  float64,
  string,
  bytes,
  records,
  uuid,
  structure
};

struct Struct;

struct Field {
  std::string name;      // as in the schema, e.g. TopicId
  std::string cpp_name;  // topic_id
  Kind kind = Kind::int32;
  bool array = false;
  std::string struct_name;            // for Kind::structure
  const Struct* structure = nullptr;  // set when the names are resolved
  Range versions;
  std::optional<Range> nullable;
  std::optional<uint32_t> tag;
  bool inflexible = false;
  bool is_private = false;
  std::string default_text;  // empty: the default of the type
  bool default_null = false;
  int line = 0;
};

struct Struct {
  std::string name;
  std::vector<Field> fields;
  int line = 0;
};

enum class MessageKind : uint8_t { request, response, header, record };

struct Message {
  MessageKind kind = MessageKind::record;
  std::string name;  // ProduceRequest
  std::optional<int> key;
  Range versions;
  std::optional<int> flexible_from;
  Struct body;
  /// Nested types; each comes after the types that it uses.
  std::vector<std::unique_ptr<Struct>> structs;
  bool flexible(int v) const { return flexible_from && v >= *flexible_from; }
};

struct Api {
  int key = 0;
  std::string name;
  std::string cpp_name;
  Range versions;
  std::optional<int> flexible_from;
  std::optional<Range> serves;
  std::optional<int> advertises_from;
  bool latest_unstable = false;
};

struct File {
  std::string path;
  std::string stem;  // "messages/produce" or "records/offset_commit"
  std::optional<Api> api;
  std::vector<Message> messages;
};

/// Reads one schema file. On an error prints file:line and the reason, and exits.
File parse_file(const std::string& path);

std::string snake_case(const std::string& name);
[[noreturn]] void die(const std::string& path, int line, const std::string& what);

}  // namespace millrace::msgc
