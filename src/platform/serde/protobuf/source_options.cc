// The options of a syntax tree: merging, Confluent's tags, and removal.
#include <algorithm>
#include <map>
#include <set>

#include "base/strings/text.h"
#include "platform/serde/protobuf/source.h"

namespace millrace::serde::protobuf {
namespace {

using OptionKind = SourceOption::Kind;

/// `(a).b.c = 1` is `(a) = { b: { c: 1 } }`.
SourceOption as_literal(SourceOption option) {
  if (option.kind != OptionKind::path) return option;
  option.kind = OptionKind::map;
  SourceOption& inner = option.items.front();
  inner = as_literal(std::move(inner));
  inner.is_custom = false;
  return option;
}

std::vector<std::string> option_tags(const SourceOptions& options) {
  std::vector<std::string> tags;
  const SourceOption meta = meta_option(options);
  if (const SourceOption* list = find_option(meta.items, "tags")) {
    for (const SourceOption& tag : list->values()) tags.push_back(tag.text);
  }
  return tags;
}

void collect_source_tags(const SourceMessage& scope, const std::string& path,
                         std::vector<TaggedEntity>& found) {
  const auto note = [&](const std::string& name, bool is_field, const SourceOptions& options) {
    if (std::vector<std::string> tags = option_tags(options); !tags.empty())
      found.push_back({scoped_name(path, name), is_field, std::move(tags)});
  };
  for (const SourceBlock& oneof : scope.oneofs) {
    for (const SourceField& f : oneof.fields) note(f.name, true, f.options);
  }
  for (const SourceField& f : scope.fields) note(f.name, true, f.options);
  for (const SourceMessage& type : scope.messages) {
    note(type.name, false, type.options);
    collect_source_tags(type, scoped_name(path, type.name), found);
  }
}

template <class Item>
Item* item_named(std::vector<Item>& items, std::string_view name) {
  const auto found = std::ranges::find_if(items, [&](const Item& item) { return item.name == name; });
  return found == items.end() ? nullptr : &*found;
}

/// The path of a field may name its oneof, too.
SourceOptions* options_at(SourceMessage& scope, std::string_view path, bool is_field) {
  const std::string_view name = take_until(path, '.');
  if (path.empty() && is_field) {
    SourceOptions* found = nullptr;
    for_each_field(scope, [&](SourceField& f) { found = f.name == name ? &f.options : found; });
    return found;
  }
  if (SourceMessage* type = item_named(scope.messages, name))
    return path.empty() ? &type->options : options_at(*type, path, is_field);
  SourceBlock* oneof = is_field ? item_named(scope.oneofs, name) : nullptr;
  SourceField* member = oneof != nullptr ? item_named(oneof->fields, path) : nullptr;
  return member != nullptr ? &member->options : nullptr;
}

void remove_custom(SourceOptions& options) {
  std::erase_if(options,
                [](const SourceOption& o) { return o.is_custom && !o.name.starts_with("confluent."); });
}

void remove_extensions_in(SourceMessage& scope, bool declarations) {
  const auto strip = [&](SourceBlock& block) {
    remove_custom(block.options);
    for (SourceField& f : block.fields) {
      remove_custom(f.options);
      for (SourceMessage& body : f.group) remove_extensions_in(body, declarations);
    }
  };
  if (declarations) {
    scope.extends.clear();
    scope.extension_ranges.clear();
  }
  strip(scope);
  for (auto* blocks : {&scope.oneofs, &scope.extends, &scope.enums}) std::ranges::for_each(*blocks, strip);
  for (SourceRanges& statement : scope.extension_ranges) remove_custom(statement.options);
  for (SourceMessage& type : scope.messages) remove_extensions_in(type, declarations);
}

}  // namespace

const SourceOption* find_option(const SourceOptions& options, std::string_view name) {
  const auto found = std::find_if(options.rbegin(), options.rend(),
                                  [&](const SourceOption& o) { return !o.is_custom && o.name == name; });
  return found == options.rend() ? nullptr : &*found;
}

// A member that several literals have becomes the list of its distinct values.
SourceOption merged_option(SourceOptions options) {
  for (SourceOption& option : options) option = as_literal(std::move(option));
  if (std::ranges::any_of(options, [](const SourceOption& o) { return o.kind != OptionKind::map; }))
    return std::move(options.back());
  SourceOption merged{
      .name = options.back().name, .is_custom = options.back().is_custom, .kind = OptionKind::map};
  std::map<std::string_view, std::vector<const SourceOption*>> by_name;
  for (const SourceOption& option : options) {
    for (const SourceOption& member : option.items) {
      auto& same = by_name[member.name];
      if (same.empty()) merged.items.push_back(member);
      same.push_back(&member);
    }
  }
  for (SourceOption& member : merged.items) {
    const auto& same = by_name[member.name];
    if (same.size() == 1) continue;
    member = {.name = member.name, .kind = OptionKind::list};
    std::set<std::string> seen;
    for (const SourceOption* part : same) {
      for (const SourceOption& value : part->values()) {
        if (seen.insert(print_option_value(value)).second) member.items.push_back(value);
      }
    }
  }
  return merged;
}

SourceOption meta_option(const SourceOptions& options) {
  SourceOptions metas;
  std::ranges::copy_if(options, std::back_inserter(metas), &SourceOption::is_meta);
  return metas.empty() ? SourceOption{.kind = OptionKind::map} : merged_option(std::move(metas));
}

std::vector<TaggedEntity> source_tags(const SourceFile& file) {
  std::vector<TaggedEntity> found;
  collect_source_tags(file.top, "", found);
  return found;
}

Status change_source_tags(SourceFile& file, const TagChange& change) {
  std::string_view path = change.entity.path;
  take_prefix(path, ".");
  SourceOptions* options = options_at(file.top, path, change.entity.is_field);
  if (options == nullptr) return change.no_such_entity();
  std::vector<std::string> tags = option_tags(*options);
  change.apply(tags);
  SourceOption meta = meta_option(*options);
  if (meta.kind != OptionKind::map) meta = {.kind = OptionKind::map};
  meta.name = change.entity.is_field ? "confluent.field_meta" : "confluent.message_meta";
  meta.is_custom = true;
  SourceOption* list = item_named(meta.items, "tags");
  if (list == nullptr) list = &meta.items.emplace_back();
  *list = {.name = "tags", .kind = OptionKind::list};
  for (std::string& tag : tags) list->items.push_back({.kind = OptionKind::string, .text = std::move(tag)});
  if (tags.empty()) std::erase_if(meta.items, [](const SourceOption& o) { return o.name == "tags"; });
  std::erase_if(*options, [](const SourceOption& o) { return o.is_meta(); });
  if (!meta.items.empty()) options->insert(options->begin(), std::move(meta));
  return {};
}

void remove_extensions(SourceFile& file, bool declarations) {
  remove_extensions_in(file.top, declarations);
  for (SourceService& service : file.services) {
    remove_custom(service.options);
    for (SourceService::Method& method : service.methods) remove_custom(method.options);
  }
}

}  // namespace millrace::serde::protobuf
