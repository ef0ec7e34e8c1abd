#include "platform/serde/avro/resolution.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "platform/serde/avro/names.h"

namespace millrace::serde::avro {

namespace {

constexpr size_t kFindingsMax = 100;
constexpr size_t kComparisonStepsMax = 4'000'000;

bool has_full_name(const Schema& reader, const Schema& writer) {
  return reader.name == writer.name || std::ranges::find(reader.aliases, writer.name) != reader.aliases.end();
}

std::string described(const Schema& schema) {
  if (!is_named(schema.type)) return std::string(keyword_of(schema.type));
  return fmt::format("{} {}", keyword_of(schema.type), schema.name);
}

std::string logical_text(const Schema& schema) {
  if (schema.scale) return fmt::format("decimal({}, {})", schema.precision, *schema.scale);
  return std::string(keyword_of(schema.logical));
}

class Comparison {
 public:
  Verdict run(const Schema& reader, const Schema& writer) {
    check(reader, writer, {});
    if (steps_ > kComparisonStepsMax)
      verdict_.errors = {{"SCHEMA_TOO_COMPLEX", "/", "the schemas are too deep or too large to be compared"}};
    return std::move(verdict_);
  }

  std::optional<size_t> choose(const Schema& reader, const Schema& writer) {
    const auto branches = candidates(reader, writer);
    if (branches.empty()) return std::nullopt;
    return branches.size() == 1 ? branches[0] : check_branches(reader, branches, writer, {});
  }

 private:
  using Pair = std::pair<const Schema*, const Schema*>;

  /// A place in the reader's schema, as a list up to the root.
  struct Place {
    const Place* parent = nullptr;
    std::string step{};
    std::string_view field{};
    int depth = 0;

    Place below(std::string next, std::string_view field_name = {}) const {
      return {this, std::move(next), field_name, depth + 1};
    }
    std::string path() const { return parent != nullptr ? parent->path() + "/" + step : ""; }
    std::string fields() const {
      std::string names = parent != nullptr ? parent->fields() : "";
      if (!names.empty() && !field.empty()) names += '.';
      return names.append(field);
    }
  };

  void check(const Schema& reader, const Schema& writer, const Place& place) {
    steps_ += place.depth > 2 * kValueDepthMax ? kComparisonStepsMax : 1 + reader.aliases.size();
    if (steps_ > kComparisonStepsMax) return;
    // The data may be of any branch of the writer's union, so the reader must read each.
    if (writer.type == Type::variant) {
      for (const Field& branch : writer.fields) check(reader, *branch.schema, place);
    } else if (reader.type == Type::variant) {
      const auto branches = candidates(reader, writer);
      if (branches.empty())
        return fail("MISSING_UNION_BRANCH", place,
                    "the reader's union has no branch for the writer's " + described(writer));
      check_branches(reader, branches, writer, place);
    } else if (matches(reader, writer)) {
      check_content(reader, writer, place);
    } else if (reader.type == writer.type) {
      fail("NAME_MISMATCH", place.below("name"),
           fmt::format("the reader's {} has no alias for the writer's name {}", described(reader),
                       writer.name));
    } else {
      fail("TYPE_MISMATCH", place,
           fmt::format("the reader's {} cannot read the writer's {}", described(reader), described(writer)));
    }
  }

  void check_content(const Schema& reader, const Schema& writer, const Place& place) {
    if (is_named(reader.type)) {
      // A recursive type counts as compatible while it is being compared.
      if (!visited_.emplace(&reader, &writer).second) return;
      trail_.emplace_back(&reader, &writer);
      steps_ += 8 + reader.fields.size() + writer.fields.size();
    }
    if (reader.element != nullptr)
      check(*reader.element, *writer.element, place.below(reader.type == Type::array ? "items" : "values"));
    if (reader.type == Type::record) check_fields(reader, writer, place);
    // A reader's enum with a default can read unknown symbols.
    if (reader.type == Type::enumeration && !reader.default_value) check_symbols(reader, writer, place);
    if (reader.size != writer.size) {
      fail("FIXED_SIZE_MISMATCH", place.below("size"),
           fmt::format("the reader's {} has {} bytes, the writer's has {}", described(reader), reader.size,
                       writer.size));
    }
    // Avro resolves the underlying types. The data can be read but may mean something else, so this only
    // warns.
    if (reader.logical != Logical::none && writer.logical != Logical::none &&
        (reader.logical != writer.logical || reader.scale != writer.scale ||
         reader.precision < writer.precision)) {
      report(verdict_.warnings, "LOGICAL_TYPE_CHANGED", place,
             fmt::format("the writer's {} is read as {} without conversion", logical_text(writer),
                         logical_text(reader)));
    }
  }

  void check_fields(const Schema& reader, const Schema& writer, const Place& place) {
    const auto sources = match_fields(reader, writer);
    std::set<std::string_view> written;
    for (const Field& field : writer.fields) written.insert(field.name);
    for (size_t i = 0; i < sources.size(); ++i) {
      const Field& field = reader.fields[i];
      const Place here = place.below(fmt::format("fields/{}", i), field.name);
      steps_ += field.aliases.size() + field.properties.size();
      if (sources[i]) {
        const std::string& source = writer.fields[*sources[i]].name;
        for (const std::string& alias : field.aliases) {
          if (alias == source || !written.contains(alias)) continue;
          fail("AMBIGUOUS_FIELD_ALIAS", here,
               fmt::format("it matches the writer's fields '{}' and '{}'", source, alias));
        }
        check(*field.schema, *writer.fields[*sources[i]].schema, here.below("type"));
      } else if (!field.default_value) {
        fail("READER_FIELD_MISSING_DEFAULT_VALUE", here,
             find_property(field.properties, "default") != nullptr
                 ? "the writer lacks this field, and the reader's default value does not fit its type"
                 : "the writer lacks this field, and the reader has no default value for it");
      }
    }
  }

  void check_symbols(const Schema& reader, const Schema& writer, const Place& place) {
    // The arguments are exchanged: each of the writer's symbols needs one of the reader.
    const auto targets = match_fields(writer, reader);
    std::vector<std::string_view> missing;
    for (size_t i = 0; i < targets.size() && missing.size() < kFindingsMax; ++i) {
      if (!targets[i]) missing.push_back(writer.fields[i].name);
    }
    if (missing.empty()) return;
    fail("MISSING_ENUM_SYMBOLS", place.below("symbols"),
         fmt::format("the reader's {} has no default and lacks the writer's symbols {}", described(reader),
                     fmt::join(missing, ", ")));
  }

  /// The matching branches; those with the writer's type and full name come first.
  std::vector<size_t> candidates(const Schema& reader, const Schema& writer) {
    std::vector<size_t> exact, others;
    for (size_t i = 0; i < reader.fields.size(); ++i) {
      const Schema& branch = *reader.fields[i].schema;
      steps_ += 1 + branch.aliases.size() + (branch.name.size() + writer.name.size()) / 128;
      if (&branch == &writer) return {i};
      if (!matches(branch, writer)) continue;
      (branch.type == writer.type && has_full_name(branch, writer) ? exact : others).push_back(i);
    }
    exact.insert(exact.end(), others.begin(), others.end());
    return exact;
  }

  /// Returns the first of `branches` that reads all data; if none does, reports the errors of the first.
  size_t check_branches(const Schema& reader, const std::vector<size_t>& branches, const Schema& writer,
                        const Place& place) {
    const auto check_branch = [&](size_t index) {
      check(*reader.fields[index].schema, writer, place.below(std::to_string(index)));
    };
    const size_t errors = verdict_.errors.size(), warnings = verdict_.warnings.size(), pairs = trail_.size();
    for (const size_t branch : branches) {
      check_branch(branch);
      if (verdict_.errors.size() == errors || branches.size() == 1) return branch;
      verdict_.errors.resize(errors);
      verdict_.warnings.resize(warnings);
      for (; trail_.size() > pairs; trail_.pop_back()) visited_.erase(trail_.back());
    }
    check_branch(branches[0]);
    return branches[0];
  }

  void fail(const char* rule, const Place& place, const std::string& text) {
    report(verdict_.errors, rule, place, text);
  }

  void report(std::vector<Incompatibility>& list, const char* rule, const Place& place,
              const std::string& text) {
    if (list.size() == kFindingsMax) return;
    const std::string field = place.fields();
    steps_ += static_cast<size_t>(place.depth) + field.size() / 16;
    list.push_back({rule, place.depth == 0 ? "/" : place.path(),
                    field.empty() ? text : fmt::format("field '{}': {}", field, text)});
  }

  Verdict verdict_;
  std::set<Pair> visited_;   // named types that were or are being compared
  std::vector<Pair> trail_;  // the same in order, to take back a failed attempt
  size_t steps_ = 0;
};

}  // namespace

// By "Schema Resolution" in the Avro specification: named types match by their unqualified names or by an
// alias, and the cases below are its promotions.
bool matches(const Schema& reader, const Schema& writer) {
  const Type from = writer.type;
  if (reader.type == from)
    return simple_name(reader.name) == simple_name(writer.name) || has_full_name(reader, writer);
  switch (reader.type) {
    case Type::int64:
      return from == Type::int32;
    case Type::float32:
      return from == Type::int32 || from == Type::int64;
    case Type::float64:
      return from == Type::int32 || from == Type::int64 || from == Type::float32;
    case Type::string:
      return from == Type::bytes;
    case Type::bytes:
      return from == Type::string;
    default:
      return false;
  }
}

std::vector<std::optional<size_t>> match_fields(const Schema& wanted, const Schema& offered) {
  std::map<std::string_view, size_t> indexes;
  for (size_t i = 0; i < offered.fields.size(); ++i) indexes.emplace(offered.fields[i].name, i);
  std::vector<std::optional<size_t>> result;
  for (const Field& field : wanted.fields) {
    auto found = indexes.find(field.name);
    for (const std::string& alias : field.aliases) {
      if (found == indexes.end()) found = indexes.find(alias);
    }
    result.push_back(found != indexes.end() ? std::optional(found->second) : std::nullopt);
  }
  return result;
}

Verdict compare(const Schema& reader, const Schema& writer) {
  return Comparison().run(reader, writer);
}

std::optional<size_t> choose_branch(const Schema& reader, const Schema& writer) {
  return Comparison().choose(reader, writer);
}

}  // namespace millrace::serde::avro
