#include "platform/registry/client/contract.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <span>

#include "base/strings/text.h"

namespace millrace::registry {
namespace {

using serde::Json;

enum class Shape : uint8_t { text, flag, text_set, text_map, set_map, rules };

struct ContractMember {
  const char* name;
  Shape shape;
  /// The allowed values, if not empty. Confluent cannot read a record with another value.
  std::string_view choices{};
};

constexpr size_t kContractItemsMax = 1000;
constexpr ContractMember kMetadataMembers[] = {
    {"tags", Shape::set_map}, {"properties", Shape::text_map}, {"sensitive", Shape::text_set}};
constexpr ContractMember kRuleSetMembers[] = {{"migrationRules", Shape::rules},
                                              {"domainRules", Shape::rules},
                                              {"encodingRules", Shape::rules},
                                              {"enableAt", Shape::text, "ALL,CLIENT,GATEWAY,SERVER,NONE"}};
constexpr ContractMember kRuleMembers[] = {
    {"name", Shape::text},
    {"doc", Shape::text},
    {"kind", Shape::text, "TRANSFORM,CONDITION"},
    {"mode", Shape::text, "UPGRADE,DOWNGRADE,UPDOWN,WRITE,READ,WRITEREAD"},
    {"type", Shape::text},
    {"tags", Shape::text_set},
    {"params", Shape::text_map},
    {"expr", Shape::text},
    {"onSuccess", Shape::text},
    {"onFailure", Shape::text},
    {"disabled", Shape::flag}};

Result<Json> canonical_object(const Json& object, std::span<const ContractMember> members);

Result<Json> canonical_rules(const Json& rules) {
  Json out = Json::array();
  std::set<std::string> names;
  for (Json given : rules) {
    if (given.is_object() && given["kind"].is_null()) given["kind"] = "TRANSFORM";
    if (given.is_object() && given["mode"].is_null()) given["mode"] = "WRITEREAD";
    TRY_ASSIGN(Json rule, canonical_object(given, kRuleMembers));
    const std::string name = serde::text_member(rule, "name");
    if (name.empty() || !names.insert(name).second)
      return Error(ErrorCode::invalid_argument, "each rule needs a name of its own");
    rule.emplace("disabled", false);
    out.push_back(std::move(rule));
  }
  return out;
}

Result<Json> canonical_value(const Json& value, const ContractMember& member) {
  const Error wrong(ErrorCode::invalid_argument, fmt::format("'{}' has an invalid value", member.name));
  if (value.size() > kContractItemsMax)
    return Error(wrong.code, fmt::format("'{}' has more than {} items", member.name, kContractItemsMax));
  switch (member.shape) {
    case Shape::text: {
      if (value.is_structured()) return wrong;
      const std::string text = value.is_string() ? value.get<std::string>() : serde::dump_json(value);
      if (!member.choices.empty() && !std::ranges::contains(split_list(member.choices), text)) return wrong;
      return Json(text);
    }
    case Shape::flag:
      if (!value.is_boolean()) return wrong;
      return value;
    case Shape::rules:
      if (!value.is_array()) return wrong;
      return canonical_rules(value);
    case Shape::text_set: {
      if (!value.is_array()) return wrong;
      std::set<std::string> sorted;
      for (const Json& item : value) {
        if (!item.is_string()) return wrong;
        sorted.insert(item.get<std::string>());
      }
      return Json(sorted);
    }
    case Shape::text_map:
    case Shape::set_map: {
      if (!value.is_object()) return wrong;
      const ContractMember entry{member.name,
                                 member.shape == Shape::text_map ? Shape::text : Shape::text_set};
      std::map<std::string, Json> sorted;
      for (const auto& item : value.items()) {
        TRY_ASSIGN(sorted[item.key()], canonical_value(item.value(), entry));
      }
      return Json(sorted);
    }
  }
  return wrong;
}

Result<Json> canonical_object(const Json& object, std::span<const ContractMember> members) {
  if (!object.is_object())
    return Error(ErrorCode::invalid_argument, "metadata, rule sets and rules must be objects");
  Json out = Json::object();
  for (const ContractMember& member : members) {
    const Json* value = serde::find_member(object, member.name);
    if (value == nullptr || value->empty()) continue;
    TRY_ASSIGN(out[member.name], canonical_value(*value, member));
  }
  return out;
}

Result<std::string> canonical_contract(const Json* object, std::span<const ContractMember> members) {
  if (object == nullptr || object->is_null()) return std::string();
  TRY_ASSIGN(const Json canonical, canonical_object(*object, members));
  return serde::dump_json(canonical);
}

std::string merge_contracts(const std::string& base, const std::string& over,
                            std::span<const ContractMember> members) {
  if (base.empty() || over.empty()) return base + over;
  Json merged = object_of(base);
  const Json changes = object_of(over);
  for (const auto& change : changes.items()) {
    Json& target = merged[change.key()];
    if (target.is_object()) {
      target.update(change.value());
    } else if (target.is_array()) {
      for (const Json& item : change.value()) {
        const auto name = serde::string_member(item, "name");
        std::erase_if(target.get_ref<Json::array_t&>(),
                      [&](const Json& old) { return name && serde::string_member(old, "name") == name; });
        target.push_back(item);
      }
    } else {
      target = change.value();
    }
  }
  // The sum can exceed kContractItemsMax. The registration checks the result again.
  const Result<std::string> sorted = canonical_contract(&merged, members);
  return sorted.ok() ? *sorted : serde::dump_json(merged);
}

void append_leaves(const Json& value, bool with_keys, std::string& out) {
  if (value.is_string()) out += value.get_ref<const std::string&>();
  if (!value.is_structured()) return;
  for (const auto& item : value.items()) {
    if (with_keys && value.is_object()) out += item.key();
    append_leaves(item.value(), value.is_object(), out);  // an object within an object is a map
  }
}

/// Empty if the rule is valid in the list with this name.
std::string_view rule_problem(const Json& rule, std::string_view list) {
  constexpr size_t kNameBytesMax = 256;
  const auto text = [&](std::string_view member) { return serde::text_member(rule, member); };
  const auto is_letter = [](char c) {
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || (c & 0x80) != 0;
  };
  const std::string name = text("name"), mode = text("mode");
  if (name.empty() || name.size() > kNameBytesMax || !is_letter(name[0]) ||
      !std::ranges::all_of(name, [&](char c) { return is_letter(c) || c == '-' || (c >= '0' && c <= '9'); }))
    return "needs a name of up to 256 letters, digits, _ and -, which starts with a letter or _";
  if (!rule.contains("type")) return "needs a type";
  const bool migrates = mode == "UPGRADE" || mode == "DOWNGRADE" || mode == "UPDOWN";
  if (migrates != (list == "migrationRules"))
    return migrates ? "needs the mode WRITE, READ or WRITEREAD"
                    : "needs the mode UPGRADE, DOWNGRADE or UPDOWN";
  if (mode != "WRITEREAD" && mode != "UPDOWN" && (text("onSuccess") + text("onFailure")).contains(','))
    return "can have two actions only with the mode WRITEREAD or UPDOWN";
  return {};
}

}  // namespace

Status check_rules(const std::string& rule_set) {
  std::set<std::string> names;
  for (const Json lists = object_of(rule_set); const auto& list : lists.items()) {
    if (!list.value().is_array()) continue;
    for (const Json& rule : list.value()) {
      const std::string name = serde::text_member(rule, "name");
      const std::string_view problem =
          names.insert(name).second ? rule_problem(rule, list.key()) : "has the name of another rule";
      if (!problem.empty())
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the rule '{}' of {} {}", bounded_text(name), list.key(), problem));
    }
  }
  return {};
}

std::string without_rules(const std::string& rule_set, const std::vector<std::string>& names) {
  if (rule_set.empty()) return {};
  const std::set<std::string> removed(names.begin(), names.end());
  Json lists = object_of(rule_set);
  for (Json& rules : lists) {
    if (!rules.is_array()) continue;
    std::erase_if(rules.get_ref<Json::array_t&>(),
                  [&](const Json& rule) { return removed.contains(serde::text_member(rule, "name")); });
  }
  const Result<std::string> canonical = canonical_rule_set(&lists);
  return canonical.ok() ? *canonical : serde::dump_json(lists);
}

Result<std::string> canonical_metadata(const Json* metadata) {
  return canonical_contract(metadata, kMetadataMembers);
}

Result<std::string> canonical_rule_set(const Json* rule_set) {
  return canonical_contract(rule_set, kRuleSetMembers);
}

std::string merge_metadata(const std::string& base, const std::string& over) {
  return merge_contracts(base, over, kMetadataMembers);
}

std::string merge_rule_sets(const std::string& base, const std::string& over) {
  return merge_contracts(base, over, kRuleSetMembers);
}

void append_guid_input(const std::string& contract, std::string& out) {
  if (contract.empty()) return;
  out += '\1';
  append_leaves(object_of(contract), false, out);
}

std::optional<std::string> property_of(const std::string& metadata, std::string_view name) {
  return serde::string_member(object_of(metadata)["properties"], name);
}

std::string with_version_property(const std::string& metadata, int32_t version) {
  return merge_metadata(metadata,
                        fmt::format(R"({{"properties":{{"{}":"{}"}}}})", kVersionProperty, version));
}

Json object_of(std::string_view text) {
  if (text.empty()) return Json::object();
  Result<Json> parsed = serde::parse_json(text);
  return parsed.ok() && parsed->is_object() ? std::move(*parsed) : Json::object();
}

}  // namespace millrace::registry
