#include "platform/serde/json_schema/compatibility.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/json_schema/term.h"

namespace millrace::serde::json_schema {
namespace {

constexpr size_t kComparisonStepsMax = 4'000'000;
constexpr size_t kStepsPerPair = 16;  // which also bounds the memory of the verdicts
constexpr int kComparisonDepthMax = 500;
constexpr size_t kFindingsMax = 100;

bool allows_all(const SchemaNode* node) {
  return term_of(node).form == Form::anything;
}
bool allows_none(const SchemaNode* node) {
  return term_of(node).form == Form::nothing;
}
bool is_absent_or_true(const SchemaNode* node) {
  return !node || *node->source == Value::boolean(true);
}
bool has_default(const SchemaNode* node) {
  return node && (node->find("default") || has_default(node->ref));
}

// The schema of undeclared properties or items; nullptr if they are not restricted.
const SchemaNode* rest_of(const SchemaNode* additional, const SchemaNode* unevaluated) {
  return !is_absent_or_true(additional) ? additional : allows_all(unevaluated) ? nullptr : unevaluated;
}

bool is_open(const SchemaNode::Object& object) {
  return object.pattern_properties.empty() && !rest_of(object.additional, object.unevaluated);
}

class Comparison {
 public:
  explicit Comparison(Policy policy) : strict_(policy == Policy::strict) {}

  std::vector<Incompatibility> run(const SchemaNode* writer, const SchemaNode* reader) {
    compare(writer, reader);
    if (!spend(0)) return {{"SCHEMA_TOO_COMPLEX", "#/", "the schemas are too complex to be compared"}};
    return std::move(findings_);
  }

 private:
  using Pair = std::pair<Term, Term>;  // the writer's and the reader's
  enum class Verdict : uint8_t { compatible, incompatible, reported };
  struct Segment {
    std::string_view keyword;
    std::optional<std::string_view> name{};
  };

  // Extends the path while it exists.
  class Inside {
   public:
    Inside(Comparison* comparison, Segment segment) : segments_(comparison->path_) {
      segments_.push_back(segment);
    }
    ~Inside() { segments_.pop_back(); }

   private:
    std::vector<Segment>& segments_;
  };

  // Pairs each part of the smaller of two combinations with a part of its own in the larger one.
  struct Matching {
    const std::vector<Term>& few;
    const std::vector<Term>& many;
    bool writer_has_few;
    std::vector<std::optional<size_t>> owner;  // for each of `many`, an index into `few`
    std::set<size_t> visited{};
  };

  // Schemas come from clients, so the work is bounded. Once the steps are used up every comparison ends
  // early, and run() replaces the findings by SCHEMA_TOO_COMPLEX. Too great a depth uses them all up.
  bool spend(size_t steps) { return (steps_ += steps) <= kComparisonStepsMax; }
  bool spend_on(std::string_view name) { return spend(1 + name.size() / 256); }
  bool may_descend() { return spend(depth_ < kComparisonDepthMax ? 1 : kComparisonStepsMax); }

  void report(std::string_view rule, std::string_view problem, std::string_view keyword = "") {
    ++failures_;
    if (trials_ > 0 || findings_.size() >= kFindingsMax) return;
    std::string path = "#", field;
    for (const Segment& segment : path_) {
      path.append("/").append(segment.keyword);
      const std::string name = bounded_text(segment.name.value_or(""));
      if (segment.name) path.append("/").append(name);
      if (segment.keyword == "items") {
        field += fmt::format("[{}]", name);
      } else if (segment.name) {
        field.append(field.empty() ? "" : ".").append(name);
      }
    }
    if (path_.empty() || !keyword.empty()) path.append("/").append(keyword);
    findings_.push_back(
        {std::string(rule), path,
         field.empty() ? std::string(problem) : fmt::format("field '{}': {}", field, problem)});
  }

  // compare() without consequences.
  bool fits(Term writer, Term reader) {
    const size_t before = failures_;
    ++trials_;
    const bool compatible = compare(writer, reader);
    --trials_;
    failures_ = before;
    return compatible;
  }

  bool compare(const SchemaNode* writer, const SchemaNode* reader) {
    return compare(term_of(writer), term_of(reader));
  }

  // A pair counts as compatible while it is compared, which ends cycles. If it then fails, the successes
  // since its start may rest on that assumption and are forgotten. Failures are final.
  bool compare(Term writer, Term reader) {
    if (writer.form == Form::nothing || reader.form == Form::anything) return spend(1);
    if (!may_descend()) return false;
    const auto [entry, is_new] = verdicts_.try_emplace({writer, reader}, Verdict::compatible);
    Verdict& verdict = entry->second;
    if (!is_new) {
      if (verdict == Verdict::compatible) return true;
      ++failures_;
      // A pair that has failed only in trials is compared once more, now to collect its findings.
      if (trials_ > 0 || verdict == Verdict::reported) return false;
      verdict = Verdict::reported;
    }
    const size_t failures_before = failures_, successes_before = successes_.size();
    spend(kStepsPerPair);
    ++depth_;
    compare_forms(writer, reader);
    --depth_;
    if (is_new && failures_ == failures_before) {
      successes_.push_back(entry->first);
      return true;
    }
    for (; successes_.size() > successes_before; successes_.pop_back()) verdicts_.erase(successes_.back());
    verdict = trials_ > 0 ? Verdict::incompatible : Verdict::reported;
    return false;
  }

  const std::vector<Term>& parts(Term combination) {
    const auto [entry, is_new] = parts_.try_emplace(combination);
    if (is_new) entry->second = parts_of(combination, steps_);
    return entry->second;
  }

  // Whether a combination on one side has a part that suffices.
  bool fits_by_one_part(Term writer, Term reader) {
    const bool of_reader = reader.is_combination();
    const Term combination = of_reader ? reader : writer;
    if (!combination.is_combination()) return false;
    // One part suffices for a reader's alternatives, and for a writer's allOf. A reader's allOf and a
    // writer's alternatives need all their parts, so they qualify only with a single one.
    if (parts(combination).size() > 1 && (combination.form == Form::all_of) == of_reader) return false;
    const auto qualifies = [&](Term part) { return of_reader ? fits(writer, part) : fits(part, reader); };
    return std::ranges::any_of(parts(combination), qualifies);
  }

  void report_forms(std::string_view rule, Term writer, Term reader) {
    report(rule, trials_ > 0
                     ? ""
                     : fmt::format("the writer has {}, the reader {}", term_text(writer), term_text(reader)));
  }

  void compare_forms(Term writer, Term reader) {
    if (writer.is_combination() && reader.is_combination()) return compare_combinations(writer, reader);
    if (fits_by_one_part(writer, reader)) return;
    if (writer.form != reader.form || (writer.form == Form::typed && !(writer.types & reader.types))) {
      // Connect's converter has described its decimals both as strings and as numbers.
      const auto is_bytes = [](Term term) { return term.node && term.node->text("connect.type") == "bytes"; };
      if (!is_bytes(writer) || !is_bytes(reader)) report_forms("TYPE_CHANGED", writer, reader);
      return;
    }
    const SchemaNode &written = *writer.node, &read = *reader.node;
    if (writer.form == Form::enumeration) compare_enums(*written.enumeration, *read.enumeration);
    if (writer.form == Form::constant && spend_on(*written.constant) && written.constant != read.constant) {
      report("ENUM_ARRAY_CHANGED", "the reader has another const", "const");
    }
    // The roles are exchanged: what the reader excludes must be excluded by the writer, too.
    if (writer.form == Form::negation && !fits(term_of(read.negated), term_of(written.negated))) {
      report("NOT_TYPE_EXTENDED", "the reader excludes more values", "not");
    }
    if (writer.types & ~reader.types) report_forms("TYPE_NARROWED", writer, reader);
    compare_bounds(written, read, reader.types);
    if (reader.types & kNumber) compare_multiples(written.multiple_of, read.multiple_of);
    if (reader.types == kString) compare_patterns(written.pattern, read.pattern);
    if (reader.types == kObject) compare_objects(written.object, read.object);
    if (reader.types == kArray) compare_arrays(written.array, read.array);
  }

  // Kuhn's algorithm. Free parts come first, starting at the same position, so equal lists take linear time.
  bool assign(Matching& matching, size_t index) {
    const size_t count = matching.many.size();
    for (size_t turn = 0; turn < 2 * count && may_descend(); ++turn) {
      const size_t other = (index + turn) % count;
      std::optional<size_t>& owner = matching.owner[other];
      // The first round tries the free parts. The second takes a part from its owner, if that can move
      // elsewhere.
      if (owner.has_value() != (turn >= count) || matching.visited.contains(other)) continue;
      const Term a = matching.few[index], b = matching.many[other];
      if (!(matching.writer_has_few ? fits(a, b) : fits(b, a))) continue;
      matching.visited.insert(other);
      ++depth_;
      const bool is_free = !owner || assign(matching, *owner);
      --depth_;
      if (!is_free) continue;
      owner = index;
      return true;
    }
    return false;
  }

  void compare_combinations(Term writer, Term reader) {
    const std::vector<Term>&written = parts(writer), &read = parts(reader);
    const bool from_all = writer.form == Form::all_of, to_all = reader.form == Form::all_of;
    // The keyword may change where that admits no fewer values: to anyOf, or around a single part.
    const bool widens = reader.form == Form::any_of ||
                        (written.size() == 1 && (!to_all || read.size() == 1)) ||
                        (from_all && read.size() == 1);
    if (writer.form != reader.form && !widens) return report_forms("COMBINED_TYPE_CHANGED", writer, reader);
    if (to_all && read.size() > written.size())
      report("PRODUCT_TYPE_EXTENDED", "the reader has more conditions");
    if (!from_all && read.size() < written.size())
      report("SUM_TYPE_NARROWED", "the reader has fewer alternatives");

    const bool writer_has_few = written.size() <= read.size();
    Matching matching{writer_has_few ? written : read, writer_has_few ? read : written, writer_has_few, {}};
    matching.owner.resize(matching.many.size());
    spend(matching.many.size() / 16);
    for (size_t i = 0; i < matching.few.size(); ++i) {
      matching.visited.clear();
      if (assign(matching, i)) continue;
      report("COMBINED_TYPE_SUBSCHEMAS_CHANGED",
             fmt::format("the {}'s subschema ({}) has no compatible counterpart",
                         writer_has_few ? "writer" : "reader", term_text(matching.few[i])));
      // The part at the same position is most likely the changed one. Its findings name the field.
      if (trials_ == 0 && written.size() == read.size() && !matching.owner[i]) compare(written[i], read[i]);
      return;
    }
  }

  // The first element of `some` that is not in `all`.
  template <class Set>
  std::optional<std::string> first_missing(const Set& some, const Set& all) {
    for (const auto& element : some) {
      if (!spend_on(element) || !all.contains(element)) return bounded_text(element);
    }
    return std::nullopt;
  }

  void compare_enums(const std::set<std::string>& writer, const std::set<std::string>& reader) {
    if (const auto lost = first_missing(writer, reader)) {
      report(first_missing(reader, writer) ? "ENUM_ARRAY_CHANGED" : "ENUM_ARRAY_NARROWED",
             fmt::format("the reader's enum lacks {}", *lost), "enum");
    }
  }

  void compare_bounds(const SchemaNode& writer, const SchemaNode& reader, Types types) {
    for (const Bound& bound : reader.bounds) {
      const Limit& limit = *bound.limit;
      if (!(limit.types & types)) continue;
      const auto written = std::ranges::find(writer.bounds, &limit, &Bound::limit);
      const bool added = written == writer.bounds.end();
      // A limit is compared only with the writer's limit of the same keyword: maximum does not imply
      // exclusiveMaximum here.
      if (!added && (limit.is_upper ? bound.number >= written->number : bound.number <= written->number))
        continue;
      report(fmt::format("{}_{}", limit.rule,
                         added            ? "ADDED"
                         : limit.is_upper ? "DECREASED"
                                          : "INCREASED"),
             trials_ > 0 ? ""
                         : fmt::format("the reader has {} {}, the writer {}", limit.keyword,
                                       text_of(bound.source), added ? "none" : text_of(written->source)),
             limit.keyword);
    }
  }

  void compare_multiples(const Value* writer, const Value* reader) {
    if (!reader || !spend(weight_of(*reader) + (writer ? weight_of(*writer) : 0))) return;
    if (writer && is_multiple(*writer, *reader)) return;
    report(!writer                         ? "MULTIPLE_OF_ADDED"
           : is_multiple(*reader, *writer) ? "MULTIPLE_OF_EXPANDED"
                                           : "MULTIPLE_OF_CHANGED",
           fmt::format("only the reader requires a multiple of {}", text_of(*reader)), "multipleOf");
  }

  void compare_patterns(const Pattern* writer, const Pattern* reader) {
    if (!reader || !spend_on(reader->text()) || (writer && writer->text() == reader->text())) return;
    report(writer ? "PATTERN_CHANGED" : "PATTERN_ADDED",
           fmt::format("only the reader has the pattern {}", bounded_text(reader->text())), "pattern");
  }

  // For the keywords that describe undeclared properties or items.
  void compare_rest(std::string_view keyword, std::string_view rule, const SchemaNode* writer,
                    const SchemaNode* reader, bool may_restrict = false) {
    if (is_absent_or_true(reader) || allows_none(writer)) return;
    const Inside inside(this, {keyword});
    const bool closes = allows_none(reader);
    if (!closes && !is_absent_or_true(writer)) {
      compare(writer, reader);
    } else if (!may_restrict) {
      report(fmt::format("{}_{}", rule, closes ? "REMOVED" : "NARROWED"),
             fmt::format("only the reader {} {}", closes ? "forbids" : "restricts", keyword));
    }
  }

  // The schema for an undeclared property of an object that is not open, or nullptr if there is none.
  const SchemaNode* cover_of(const SchemaNode::Object& object, std::string_view name) {
    for (const auto& [pattern, schema] : object.pattern_properties) {
      // A pattern that cannot be evaluated makes the whole comparison too complex, instead of guessing.
      const std::optional<bool> found = pattern->is_found_in(name, match_cost_left_);
      if (!spend(found ? 1 : kComparisonStepsMax) || found != false) return schema;
    }
    const SchemaNode* rest = rest_of(object.additional, object.unevaluated);
    return allows_none(rest) ? nullptr : rest;
  }

  void check_removed_property(std::string_view name, const SchemaNode* schema,
                              const SchemaNode::Object& reader) {
    if (is_open(reader) || allows_none(schema)) return;
    if (const SchemaNode* cover = cover_of(reader, name)) {
      if (compare(schema, cover)) return;
      report("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
             "the reader lacks it, and its schema for other properties does not fit");
    } else if (strict_) {
      report("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
             "the reader lacks it and allows no other properties");
    }
  }

  void check_added_property(std::string_view name, const SchemaNode* schema, bool required,
                            const SchemaNode::Object& writer) {
    // Under the strict policy even an optional new property is a break, unless it accepts any value: an open
    // writer may already have used the name.
    if (is_open(writer) && allows_all(schema)) return;
    if (const SchemaNode* cover = cover_of(writer, name); cover && !compare(cover, schema)) {
      report("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
             "the writer lacks it, and its schema for other properties does not fit");
    }
    if (required && !has_default(schema)) {
      report(is_open(writer) ? "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
                             : "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
             "the reader requires it without a default, and the writer lacks it");
    } else if (is_open(writer) && strict_) {
      report(required ? "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"
                      : "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
             "the writer may have used this name for any value, because it lacks \"additionalProperties\": "
             "false");
    }
  }

  void compare_objects(const SchemaNode::Object& writer, const SchemaNode::Object& reader) {
    for (const auto& [name, schema] : writer.properties) {
      if (!spend_on(name)) return;
      const auto read = reader.properties.find(name);
      const bool kept = read != reader.properties.end();
      if (kept && reader.required.contains(name) && !writer.required.contains(name) &&
          !has_default(read->second)) {
        const Inside inside(this, {"required", name});
        report("REQUIRED_ATTRIBUTE_ADDED",
               "the reader requires it without a default, and the writer may omit it");
      }
      const Inside inside(this, {"properties", name});
      if (!kept) check_removed_property(name, schema, reader);
      // A trial needs only the first failure.
      if (kept && !compare(schema, read->second) && trials_ > 0) return;
    }
    for (const auto& [name, schema] : reader.properties) {
      if (!spend_on(name)) return;
      const Inside inside(this, {"properties", name});
      if (!writer.properties.contains(name))
        check_added_property(name, schema, reader.required.contains(name), writer);
    }
    compare_dependencies(writer, reader);
    compare_rest("additionalProperties", "ADDITIONAL_PROPERTIES", writer.additional, reader.additional,
                 !strict_);
    compare_rest("unevaluatedProperties", "UNEVALUATED_PROPERTIES", writer.unevaluated, reader.unevaluated,
                 !strict_);
  }

  void compare_dependencies(const SchemaNode::Object& writer, const SchemaNode::Object& reader) {
    for (const auto& [name, needed] : reader.dependent_required) {
      if (!spend_on(name)) return;
      const Inside inside(this, {"dependencies", name});
      const auto written = writer.dependent_required.find(name);
      if (written == writer.dependent_required.end()) {
        report("DEPENDENCY_ARRAY_ADDED", "only the reader requires other properties with it");
      } else if (const auto added = first_missing(needed, written->second)) {
        report(
            first_missing(written->second, needed) ? "DEPENDENCY_ARRAY_CHANGED" : "DEPENDENCY_ARRAY_EXTENDED",
            fmt::format("only the reader requires '{}' with it", *added));
      }
    }
    for (const auto& [name, schema] : reader.dependent_schemas) {
      if (!spend_on(name)) return;
      const Inside inside(this, {"dependencies", name});
      const auto written = writer.dependent_schemas.find(name);
      if (written == writer.dependent_schemas.end()) {
        report("DEPENDENCY_SCHEMA_ADDED", "only the reader has a schema that depends on it");
      } else {
        compare(written->second, schema);
      }
    }
  }

  void compare_tuple_item(const SchemaNode::Array& writer, const SchemaNode::Array& reader, size_t index) {
    const bool added = index >= writer.prefix_items.size(), removed = index >= reader.prefix_items.size();
    const SchemaNode* written =
        added ? rest_of(writer.items, writer.unevaluated) : writer.prefix_items[index];
    const SchemaNode* read = removed ? rest_of(reader.items, reader.unevaluated) : reader.prefix_items[index];
    const std::string position = std::to_string(index);
    const Inside inside(this, {"items", position});
    if (!written && !allows_all(read)) {
      report("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", "the writer allows any value at this position");
    } else if (removed && allows_none(read) && !allows_none(written)) {
      report("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", "the reader allows no item at this position");
    } else if (!compare(written, read) && (added || removed)) {
      report(fmt::format("ITEM_{}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", added ? "ADDED" : "REMOVED"),
             fmt::format("the {}'s schema for further items does not fit", added ? "writer" : "reader"));
    }
  }

  void compare_arrays(const SchemaNode::Array& writer, const SchemaNode::Array& reader) {
    const size_t positions = std::max(writer.prefix_items.size(), reader.prefix_items.size());
    for (size_t i = 0; i < positions && spend(1); ++i) compare_tuple_item(writer, reader, i);
    if (positions > 0) {
      compare_rest("additionalItems", "ADDITIONAL_ITEMS", writer.items, reader.items);
    } else if (reader.items && !writer.items) {
      report("SCHEMA_ADDED", "only the reader has a schema for the items", "items");
    } else {
      const Inside inside(this, {"items"});
      compare(writer.items, reader.items);
    }
    compare_rest("unevaluatedItems", "UNEVALUATED_ITEMS", writer.unevaluated, reader.unevaluated);
    if (reader.unique_items && !writer.unique_items)
      report("UNIQUE_ITEMS_ADDED", "only the reader requires unique items", "uniqueItems");
  }

  const bool strict_;
  size_t steps_ = 0;
  int64_t match_cost_left_ = kMatchCostMax;
  int depth_ = 0;
  int trials_ = 0;       // the calls of fits() on the stack
  size_t failures_ = 0;  // includes those without a finding
  std::map<Pair, Verdict> verdicts_;
  std::vector<Pair> successes_;
  std::map<Term, std::vector<Term>> parts_;
  std::vector<Segment> path_;
  std::vector<Incompatibility> findings_;
};

}  // namespace

std::vector<Incompatibility> compare_schemas(const Graph& writer, const Graph& reader, Policy policy) {
  return Comparison(policy).run(writer.root, reader.root);
}

}  // namespace millrace::serde::json_schema
