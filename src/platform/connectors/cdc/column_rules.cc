#include "platform/connectors/cdc/column_rules.h"

#include <fmt/ranges.h>
#include <openssl/evp.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::connectors::cdc {
namespace {

/// The bytes of Java's ObjectOutputStream for a string, which the first version of the hash is made of.
std::string java_serialized(std::string_view utf8) {
  std::string text;  // "modified UTF-8": two bytes for U+0000, and three for each surrogate
  while (!utf8.empty()) {
    for (const char16_t unit : take_utf16(utf8)) {
      if (unit == 0)
        text += "\xC0\x80";
      else
        append_code_point(unit, text);
    }
  }
  const bool is_long = text.size() > 0xFFFF;
  std::string out{'\xAC', '\xED', 0, 5, is_long ? '\x7C' : '\x74'};
  for (int shift = is_long ? 56 : 8; shift >= 0; shift -= 8) out += static_cast<char>(text.size() >> shift);
  return out + text;
}

Result<ColumnMask> mask_of_key(const std::string& key) {
  constexpr size_t kLengthMax = 1 << 20;
  std::string_view rest = key;
  if (take_prefix(rest, "column.mask.hash.")) {
    const bool is_plain = take_prefix(rest, "v2.");
    std::string name(take_until(rest, '.'));
    std::ranges::replace(name, '/', '-');
    const EVP_MD* algorithm = EVP_get_digestbyname(name.c_str());
    if (algorithm == nullptr && std::erase(name, '-') > 0) algorithm = EVP_get_digestbyname(name.c_str());
    unsigned char digest[EVP_MAX_MD_SIZE];
    if (algorithm == nullptr || EVP_Digest("", 0, digest, nullptr, algorithm, nullptr) != 1 ||
        !take_prefix(rest, "with.salt."))
      return connect::wrong_setting(
          key, "expected column.mask.hash.v2.ALGORITHM.with.salt.SALT, such as with SHA-256");
    return ColumnMask{.kind = is_plain ? ColumnMask::Kind::hash : ColumnMask::Kind::serialized_hash,
                      .algorithm = algorithm,
                      .salt = std::string(rest)};
  }
  const bool hides = take_prefix(rest, "column.mask.with.");
  take_prefix(rest, "column.truncate.to.");
  const std::optional<size_t> length = parse_integer<size_t>(take_until(rest, '.'));
  if (!length || (hides && *length > kLengthMax) || rest != "chars")
    return connect::wrong_setting(key, "the key must end with a length and `.chars`");
  return ColumnMask{.kind = hides ? ColumnMask::Kind::asterisks : ColumnMask::Kind::truncate,
                    .length = *length};
}

}  // namespace

Value ColumnMask::apply(Value value, Arena& arena) const {
  if (kind == Kind::asterisks) return arena.string(std::string(length, '*'));  // also hides that it is null
  if (value.is_null()) return value;
  const std::string_view text = value.as_string();
  if (kind == Kind::truncate) {
    if (value.kind() == serde::Kind::bytes) return Value::bytes(as_bytes(text.substr(0, length)));
    size_t end = 0;
    for (size_t count = 0; end < text.size() && count < length; ++count) {
      do ++end;
      while (end < text.size() && (text[end] & 0xC0) == 0x80);
    }
    return Value::string(text.substr(0, end));
  }
  const std::string input = salt + (kind == Kind::hash ? std::string(text) : java_serialized(text));
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(input.data(), input.size(), digest, &size, algorithm, nullptr);
  return arena.string(fmt::format("{:02x}", fmt::join(digest, digest + size, "")).substr(0, length));
}

Result<ColumnRules> ColumnRules::read(const service::Options& options) {
  ColumnRules rules;
  for (const auto& [key, list] : options.settings().values()) {
    if (!key.starts_with("column.mask.") && !key.starts_with("column.truncate.")) continue;
    TRY_ASSIGN(ColumnMask mask, mask_of_key(key));
    TRY_ASSIGN(NamePatterns columns, NamePatterns::parse(key, list));
    rules.masks_.emplace_back(std::move(columns), std::move(mask));
  }
  for (const auto& [key, patterns] : {std::pair{"column.propagate.source.type", &rules.typed_columns_},
                                      std::pair{"datatype.propagate.source.type", &rules.typed_types_}}) {
    TRY_ASSIGN(*patterns, NamePatterns::parse(key, options.text(key)));
  }
  return rules;
}

std::vector<NamePatterns> ColumnRules::masked_columns() const {
  std::vector<NamePatterns> lists;
  for (const auto& entry : masks_) lists.push_back(entry.first);
  return lists;
}

std::string ColumnRules::mask_identity(const std::string& column) const {
  for (const auto& [columns, mask] : masks_) {
    if (columns.matches(column))
      return fmt::format("{} {} {} {}", std::to_underlying(mask.kind), mask.length,
                         mask.algorithm != nullptr ? EVP_MD_get_type(mask.algorithm) : 0, mask.salt);
  }
  return "";
}

Result<std::optional<ColumnMask>> ColumnRules::apply(const TableName& table, ColumnShape& column,
                                                     const TypeModes& types) const {
  const std::string name = table.text() + "." + column.name;
  Schema schema = column.schema->non_null();
  connect::Parameters parameters = connect::parameters_of(schema);
  const size_t own_count = parameters.size();
  std::optional<ColumnMask> mask;
  for (const auto& [columns, candidate] : masks_) {
    if (mask || !columns.matches(name)) continue;
    const bool is_text = schema.kind() == serde::Kind::string;
    if (candidate.kind != ColumnMask::Kind::truncate) {
      if (!is_text)
        return Error(
            ErrorCode::invalid_config,
            fmt::format(
                "column {} is not a text column and cannot be masked; put it into column.exclude.list",
                name));
      mask = candidate;
      if (mask->algorithm != nullptr && column.length > 0) mask->length = static_cast<size_t>(*column.length);
      parameters.emplace_back("masked", "true");
    } else if (is_text || schema.kind() == serde::Kind::bytes) {
      mask = candidate;
      parameters.emplace_back("truncateLength", std::to_string(mask->length));
    } else if (columns.names_plainly(name)) {
      return Error(ErrorCode::invalid_config,
                   fmt::format("column {} is neither text nor binary and cannot be truncated; put it into "
                               "column.exclude.list",
                               name));
    }
  }
  if (typed_columns_.matches(name) || typed_types_.matches(table.text() + "." + column.type_name)) {
    const std::string stem = "__debezium.source.column.";
    parameters.emplace_back(stem + "type", upper_case(column.type_name));
    if (column.length) parameters.emplace_back(stem + "length", std::to_string(*column.length));
    if (column.scale) parameters.emplace_back(stem + "scale", std::to_string(*column.scale));
    parameters.emplace_back(stem + "name", column.name);
  }
  if (parameters.size() > own_count) {
    if (mask) {  // the default and the labels of an enum are values of the column, too
      schema.default_value.reset();
      std::erase_if(parameters, [](const auto& parameter) { return parameter.first == "allowed"; });
    }
    connect::set_parameters(schema, parameters);
    column.schema = types.field(types.schemas().add(std::move(schema)), column.schema->nullable());
  }
  return mask;
}

}  // namespace millrace::connectors::cdc
