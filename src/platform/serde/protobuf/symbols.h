// The types and extensions of the files of one schema. As in Confluent's registry, a file sees them all, whether
// it imports their file or not.
#pragma once

#include <map>
#include <set>

#include "platform/serde/protobuf/source.h"

namespace millrace::serde::protobuf {

struct Symbol {
  std::string name;  ///< the full name, without a leading dot
  /// The full name for libprotobuf, which differs where that library would refuse the declaration.
  std::string linked_name;
  const std::string* file = nullptr;
  bool is_enum = false;
  bool is_repeated = false;  ///< of an extension
  bool is_linked_as_map = false;
  std::string key_type{}, value_type{};  ///< of a message with the option map_entry
};

class Symbols {
 public:
  /// Error: LIMIT_EXCEEDED.
  Status add(const std::string& file_name, const SourceFile& file);
  bool has_file(const std::string& name) const { return files_.contains(name); }

  /// These search from `scope` outwards. Null if there is no such symbol.
  const Symbol* type(const std::string& name, std::string_view scope) const {
    return find(types_, name, scope);
  }
  const Symbol* extension(const std::string& name, std::string_view scope) const {
    return find(extensions_, name, scope);
  }

 private:
  using Table = std::map<std::string, Symbol, std::less<>>;

  static const Symbol* find(const Table& table, const std::string& name, std::string_view scope);
  Status add_scope(const SourceMessage& scope, const std::string& name, const std::string* file);

  std::set<std::string> files_;
  Table types_, extensions_;
};

/// "user_id" gives "userId", or "UserId" if `capital`.
std::string camel_case(std::string_view name, bool capital);

enum class Normalization : uint8_t {
  /// Removes what depends on the tool that wrote the text: the order and spelling of options, the layout of
  /// ranges and `extend` blocks, and whether a map is written as a list of entries.
  layout,
  /// What Confluent's registry does for normalize=true: also sorts imports, fields and enum values, and
  /// qualifies the types of fields.
  full,
  both,
};

/// normal_form.cc. `symbols` has those of `file`.
SourceFile normalized_source(SourceFile file, const Symbols& symbols, Normalization how);

}  // namespace millrace::serde::protobuf
