#include "platform/serde/json_schema/validation.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/json_schema/formats.h"

namespace millrace::serde::json_schema {
namespace {

// A step is about the work of applying one subschema to one value.
constexpr int64_t kValidationStepsBase = 10'000, kStepsPerSubschema = 16, kStepsPerByte = 32;
constexpr int64_t kMatchCostPerByte = 100;
constexpr int64_t kRegexFormatBytesMax = 64 << 20;
constexpr size_t kDefaultsWeightMax = 1 << 20;  // about 16 MB
constexpr size_t kValidationDepthMax = 4 * kValueDepthMax;

// For each member or item of a value, whether a keyword has applied a subschema to it. Empty unless
// "unevaluatedProperties" or "unevaluatedItems" needs it.
using Evaluated = std::vector<bool>;

class Validator {
 public:
  Validator(const Graph& graph, int64_t text_bytes, std::vector<MissingProperty>* missing)
      : missing_(missing),
        steps_left_(kValidationStepsBase + kStepsPerSubschema * std::ssize(graph.nodes) +
                    kStepsPerByte * text_bytes),
        match_cost_left_(kMatchCostMax + kMatchCostPerByte * text_bytes) {}

  Status run(const SchemaNode& root, Value instance) {
    const bool valid = check(root, instance);
    if (!undecided_.empty()) return Error(ErrorCode::invalid_record, undecided_);
    return valid ? Status() : error_;
  }

 private:
  // Ends the validation. "not" and the combinators cannot turn this into a success.
  bool give_up(std::string_view reason) {
    if (undecided_.empty()) undecided_ = fmt::format("cannot be validated: {}", reason);
    steps_left_ = -1;
    return false;
  }

  bool spend(size_t steps) {
    steps_left_ -= static_cast<int64_t>(steps);
    return steps_left_ >= 0 || give_up("the schema needs too many steps");
  }

  template <class Message>
  bool refuse(Message message) {
    if (trials_ == 0) error_.message = message();
    return false;
  }

  bool refuse_in(std::string_view field) {
    if (trials_ == 0) error_ = in_field(bounded_text(field), std::move(error_));
    return false;
  }

  bool matches(const Pattern& pattern, std::string_view text) {
    if (!spend(4)) return false;
    if (const std::optional<bool> found = pattern.is_found_in(text, match_cost_left_)) return *found;
    return give_up(match_cost_left_ < 0
                       ? "the patterns need too many steps"
                       : fmt::format("the pattern {} is not supported", bounded_text(pattern.text())));
  }

  // A check whose failure is not the value's error.
  bool attempt(const SchemaNode& node, Value value, Evaluated* outer = nullptr) {
    ++trials_;
    const size_t missing_before = missing_ ? missing_->size() : 0;
    const size_t weight_before = defaults_weight_;
    const bool valid = check(node, value, outer);
    if (missing_ && !valid) {
      missing_->resize(missing_before);
      defaults_weight_ = weight_before;
    }
    --trials_;
    return valid;
  }

  // On success, adds what was evaluated to `outer`.
  bool check(const SchemaNode& node, Value value, Evaluated* outer = nullptr) {
    if (!spend(1)) return false;
    if (scopes_.size() >= kValidationDepthMax) return give_up("subschemas are nested too deeply");
    // In draft 4, 1.0 is not an integer. From draft 6 on it is.
    const Types type =
        node.resource->draft == Draft::v4 && value.kind() == Kind::real ? kFraction : type_of(value);
    if (!(node.types & type)) {
      return refuse([&] {
        return node.types ? fmt::format("expected {}, found {}", types_text(node.types), types_text(type))
                          : "the schema does not allow it";
      });
    }
    const SchemaNode* rest = type == kObject  ? node.object.unevaluated
                             : type == kArray ? node.array.unevaluated
                                              : nullptr;
    Evaluated evaluated;
    if (rest || (outer && !outer->empty()))
      evaluated.resize(value.items().size() / (type == kObject ? 2 : 1));
    scopes_.push_back(node.resource);
    const bool constrained = (node.constrained & type) || (missing_ && type == kString);  // by `format`
    // The unevaluated keywords come last: they apply to what all the others have left.
    const bool valid =
        spend(evaluated.size()) && check_constants(node, value) &&
        (!constrained || check_content(node, value, evaluated)) && check_references(node, value, evaluated) &&
        check_combinators(node, value, evaluated) && (!rest || check_unevaluated(*rest, value, evaluated));
    scopes_.pop_back();
    for (size_t i = 0; valid && outer && i < outer->size(); ++i) {
      if (evaluated[i]) (*outer)[i] = true;
    }
    return valid;
  }

  // Checks a member of an object or an item of an array.
  bool check_child(const SchemaNode& node, Value parent, size_t index, Evaluated& evaluated) {
    if (!evaluated.empty()) evaluated[index] = true;
    const bool is_item = parent.kind() == Kind::array;
    if (missing_) path_.push_back(index);
    const bool valid = check(node, parent[is_item ? index : 2 * index + 1]);
    if (missing_) path_.pop_back();
    return valid || (is_item ? refuse_in(std::to_string(index)) : refuse_in(parent[2 * index].as_string()));
  }

  bool check_unevaluated(const SchemaNode& node, Value parent, Evaluated& evaluated) {
    for (size_t i = 0; i < evaluated.size(); ++i) {
      if (!evaluated[i] && !check_child(node, parent, i, evaluated)) return false;
    }
    return true;
  }

  bool check_constants(const SchemaNode& node, Value value) {
    if (!node.enumeration && !node.constant) return true;
    const std::string identity = identity_of(value);
    if (!spend(weight_of(value))) return false;
    if (node.constant && identity != *node.constant) {
      return refuse([&] { return fmt::format("is not the const {}", bounded_text(*node.constant)); });
    }
    return !node.enumeration || node.enumeration->contains(identity) ||
           refuse([] { return "is not a value of the enum"; });
  }

  bool check_references(const SchemaNode& node, Value value, Evaluated& evaluated) {
    if (node.ref && !check(*node.ref, value, &evaluated)) return false;
    const SchemaNode* target = node.dynamic_ref;
    // The outermost resource on the path that has the anchor provides the target (2020-12, "$dynamicRef").
    for (size_t i = 0;
         node.dynamic_anchor && i < scopes_.size() && spend(1 + node.dynamic_anchor->size() / 64); ++i) {
      const auto found = scopes_[i]->dynamic_anchors.find(*node.dynamic_anchor);
      if (found == scopes_[i]->dynamic_anchors.end()) continue;
      target = found->second;
      break;
    }
    return !target || check(*target, value, &evaluated);
  }

  bool check_combinators(const SchemaNode& node, Value value, Evaluated& evaluated) {
    for (const SchemaNode* part : node.all_of) {
      if (!check(*part, value, &evaluated)) return false;
    }
    if (!check_alternatives(node.any_of, false, value, evaluated) ||
        !check_alternatives(node.one_of, true, value, evaluated))
      return false;
    if (node.negated && attempt(*node.negated, value))
      return refuse([] { return "matches the schema of \"not\""; });
    if (!node.condition) return true;
    const SchemaNode* branch = attempt(*node.condition, value, &evaluated) ? node.if_true : node.if_false;
    return !branch || check(*branch, value, &evaluated);
  }

  bool check_alternatives(const Nodes& branches, bool only_one, Value value, Evaluated& evaluated) {
    if (branches.empty()) return true;
    if (!spend(branches.size() / 8)) return false;
    // If the type leaves one branch, as for an optional field, its error is the most useful one.
    const auto admits = [type = type_of(value)](const SchemaNode* branch) {
      return (branch->types & type) != 0;
    };
    if (std::ranges::count_if(branches, admits) == 1)
      return check(**std::ranges::find_if(branches, admits), value, &evaluated);
    size_t matched = 0;
    for (const SchemaNode* branch : branches) {
      if (attempt(*branch, value, &evaluated)) ++matched;
      // anyOf can stop at its first match, unless the later ones may mark more members as evaluated.
      if (matched > 0 && !only_one && evaluated.empty()) break;
    }
    if (only_one ? matched == 1 : matched > 0) return true;
    return refuse([&] {
      return fmt::format("matches {} of the {} schemas of {}", matched, branches.size(),
                         only_one ? "oneOf" : "anyOf");
    });
  }

  bool check_bounds(const SchemaNode& node, Types types, long double number, bool contained = false) {
    for (const Bound& bound : node.bounds) {
      const Limit& limit = *bound.limit;
      if (limit.types != types || limit.counts_contained != contained) continue;
      if (number == bound.number ? limit.is_exclusive : (number > bound.number) == limit.is_upper) {
        return refuse([&] { return fmt::format("violates {} {}", limit.keyword, text_of(bound.source)); });
      }
    }
    return true;
  }

  bool check_content(const SchemaNode& node, Value value, Evaluated& evaluated) {
    if (value.kind() == Kind::map)
      return check_names(node, value, evaluated) && check_members(node.object, value, evaluated);
    if (value.kind() == Kind::array)
      return check_items(node, value, evaluated) && check_contains(node, value, evaluated);
    if (!spend(weight_of(value))) return false;
    if (value.kind() == Kind::string) return check_string(node, value.as_string());
    if (node.multiple_of && !(spend(weight_of(*node.multiple_of)) && is_multiple(value, *node.multiple_of))) {
      return refuse([&] { return fmt::format("violates multipleOf {}", text_of(*node.multiple_of)); });
    }
    return check_bounds(node, kNumber, number_of(value));
  }

  bool check_string(const SchemaNode& node, std::string_view text) {
    // A length counts code points, which are the bytes that do not continue one.
    const auto code_points = std::ranges::count_if(text, [](char c) { return (c & 0xc0) != 0x80; });
    if (!check_bounds(node, kString, static_cast<long double>(code_points))) return false;
    if (missing_ && !node.text("format").empty()) {
      // A regular expression has to be compiled.
      if (!spend(node.text("format") == "regex" ? 64 + 8 * text.size() : 1)) return false;
      const bool valid = has_format(text, node.text("format"), node.resource->draft, regex_bytes_left_);
      if (regex_bytes_left_ < 0) return give_up("the values of the format regex are too many or too large");
      if (!valid)
        return refuse([&] { return fmt::format("does not have the format {}", node.text("format")); });
    }
    return !node.pattern || matches(*node.pattern, text) || refuse([&] {
      return fmt::format("does not match the pattern {}", bounded_text(node.pattern->text()));
    });
  }

  bool check_required(const Names& names, const std::vector<Member>& members) {
    for (const std::string_view name : names) {
      if (!spend(1 + name.size() / 64)) return false;
      if (!find_sorted(members, name)) return refuse([] { return "is required"; }) || refuse_in(name);
    }
    return true;
  }

  bool check_names(const SchemaNode& node, Value value, Evaluated& evaluated) {
    for (size_t i = 0; i < value.items().size(); i += 2) {
      if (!spend(weight_of(value[i]))) return false;
    }
    const SchemaNode::Object& object = node.object;
    const std::vector<Member> members = sorted_members(value);
    // Parsers disagree on which of them counts, so consumers could see another value than the validated one.
    if (2 * members.size() != value.items().size())
      return give_up("an object has two members of the same name");
    if (!check_bounds(node, kObject, static_cast<long double>(members.size())) ||
        !check_required(object.required, members))
      return false;
    for (const Member& member : members) {
      if (object.property_names && !attempt(*object.property_names, Value::string(member.name))) {
        return refuse([] { return "violates propertyNames"; }) || refuse_in(member.name);
      }
      const auto names = object.dependent_required.find(member.name);
      if (names != object.dependent_required.end() && !check_required(names->second, members)) return false;
      const auto schema = object.dependent_schemas.find(member.name);
      if (schema != object.dependent_schemas.end() && !check(*schema->second, value, &evaluated))
        return false;
    }
    return !missing_ || node.resource->draft > Draft::v7 || note_missing(object, members);
  }

  bool note_missing(const SchemaNode::Object& object, const std::vector<Member>& members) {
    for (const auto& [name, property] : object.properties) {
      const Value* value = property->find("default");
      if (!value || find_sorted(members, name)) continue;
      const size_t weight = 1 + (path_.size() + name.size()) / 16 + weight_of(*value);
      if (!spend(weight)) return false;
      defaults_weight_ += weight;
      if (defaults_weight_ > kDefaultsWeightMax) return give_up("the defaults to add are too large");
      missing_->push_back({path_, name, *value});
    }
    return spend(object.properties.size() / 64);
  }

  bool check_members(const SchemaNode::Object& object, Value value, Evaluated& evaluated) {
    for (size_t i = 0; i < value.items().size() / 2 && spend(0); ++i) {
      const std::string_view name = value[2 * i].as_string();
      const auto property = object.properties.find(name);
      bool known = property != object.properties.end();
      if (known && !check_child(*property->second, value, i, evaluated)) return false;
      for (const auto& [pattern, schema] : object.pattern_properties) {
        if (!matches(*pattern, name)) continue;
        known = true;
        if (!check_child(*schema, value, i, evaluated)) return false;
      }
      if (!known && object.additional && !check_child(*object.additional, value, i, evaluated)) return false;
    }
    return true;
  }

  bool check_items(const SchemaNode& node, Value value, Evaluated& evaluated) {
    const SchemaNode::Array& array = node.array;
    const size_t count = value.items().size();
    if (!check_bounds(node, kArray, static_cast<long double>(count))) return false;
    for (size_t i = 0; i < count; ++i) {
      const SchemaNode* schema = i < array.prefix_items.size() ? array.prefix_items[i] : array.items;
      if (!schema) break;
      if (!check_child(*schema, value, i, evaluated)) return false;
    }
    std::set<std::string> seen;
    for (size_t i = 0; array.unique_items && i < count; ++i) {
      if (!spend(8 + weight_of(value[i]))) return false;
      if (!seen.insert(identity_of(value[i])).second) return refuse([] { return "violates uniqueItems"; });
    }
    return true;
  }

  bool check_contains(const SchemaNode& node, Value value, Evaluated& evaluated) {
    if (!node.array.contains) return true;
    const Draft draft = node.resource->draft;
    size_t matched = 0;
    for (size_t i = 0; i < value.items().size(); ++i) {
      if (!attempt(*node.array.contains, value[i])) continue;
      ++matched;
      // Only since 2020-12 do the items that match "contains" count as evaluated.
      if (!evaluated.empty() && draft == Draft::v2020_12) evaluated[i] = true;
    }
    // "minContains": 0 allows an array without a match.
    if (matched == 0 && (draft <= Draft::v7 || !node.find("minContains")))
      return refuse([] { return "has no item that matches \"contains\""; });
    return check_bounds(node, kArray, static_cast<long double>(matched), true);
  }

  std::vector<MissingProperty>* const missing_;
  std::vector<size_t> path_;  // of the current value, if there is missing_
  int64_t steps_left_;
  int64_t match_cost_left_;
  int64_t regex_bytes_left_ = kRegexFormatBytesMax;
  size_t defaults_weight_ = 0;           // of missing_
  int trials_ = 0;                       // the calls of attempt() on the stack
  std::vector<const Resource*> scopes_;  // of the subschemas on the stack, the outermost first
  Error error_{ErrorCode::invalid_record};
  std::string undecided_;
};

}  // namespace

Status validate_instance(const Graph& graph, Value instance, size_t text_bytes,
                         std::vector<MissingProperty>* missing) {
  return Validator(graph, static_cast<int64_t>(text_bytes), missing).run(*graph.root, instance);
}

}  // namespace millrace::serde::json_schema
