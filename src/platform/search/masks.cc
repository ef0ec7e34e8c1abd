#include "platform/search/masks.h"

#include <fmt/core.h>
#include <re2/re2.h>

#include <algorithm>
#include <span>

#include "base/strings/text.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/tokens.h"

namespace millrace::search {
namespace {

/// Copies valid JSON token by token, because a parser would turn 4.50 into 4.5 and drop repeated members.
class MaskingCopier {
 public:
  using Paths = std::vector<std::span<const std::string>>;

  explicit MaskingCopier(std::string_view json) : rest_(json) {}

  void copy_value(const Paths& paths, std::string& out) {
    const std::string_view first = take_token();
    out += first;
    if (first != "{" && first != "[") return;
    while (!rest_.empty()) {
      rest_ = trim(rest_);
      if (rest_.starts_with('}') || rest_.starts_with(']') || rest_.starts_with(',')) {
        out += take_token();
        if (out.back() != ',') return;
      }
      first == "{" ? copy_member(paths, out) : copy_value(paths, out);
    }
  }

 private:
  void copy_member(const Paths& paths, std::string& out) {
    const std::string_view quoted = take_token();
    out.append(quoted).append(take_token());
    const std::string name = paths.empty() ? "" : upper_case(unquoted(quoted));
    Paths inner;
    bool hidden = false;
    for (const auto path : paths) {
      if (path[0] != name && path[0] != "*") continue;
      hidden |= path.size() == 1;
      inner.push_back(path.subspan(1));
    }
    if (!hidden) return copy_value(inner, out);
    std::string dropped;
    copy_value({}, dropped);
    out += "\"***\"";
  }

  std::string_view unquoted(std::string_view quoted) {
    arena_.reset();
    const Result<serde::Value> name = names_->decode(as_bytes(quoted), arena_);
    return name.ok() && name->kind() == serde::Kind::string ? name->as_string() : "";
  }

  std::string_view take_token() { return serde::take_json_token(rest_); }

  std::string_view rest_;
  serde::Arena arena_;
  const std::unique_ptr<serde::Decoder> names_ = serde::schemaless_json_decoder();
};

Error bad_mask(std::string_view key, std::string_view why) {
  return {ErrorCode::invalid_config, fmt::format("mask.{}: {}", key, why)};
}

}  // namespace

bool Mask::hides_key() const {
  return std::ranges::count(paths, std::vector<std::string>{"ROWKEY"}) > 0;
}

void Mask::apply(std::string_view json, std::string& out) const {
  MaskingCopier(json).copy_value({paths.begin(), paths.end()}, out);
}

Result<Masks> Masks::read(const std::map<std::string, std::string, std::less<>>& keys) {
  Masks out;
  for (const auto& [key, value] : keys) {
    const std::string name = key.substr(0, key.rfind('.'));
    if ((key != name + ".topics" && key != name + ".fields") || !keys.contains(name + ".topics") ||
        !keys.contains(name + ".fields"))
      return bad_mask(key, "a mask needs both mask.NAME.topics and mask.NAME.fields, and has no other keys");
    if (!key.ends_with(".topics")) continue;
    auto& [topics, mask] = out.rules_.emplace_back(std::make_shared<RE2>(value, RE2::Quiet), Mask());
    if (!topics->ok()) return bad_mask(key, topics->error());
    for (std::string_view field : split_list(keys.at(name + ".fields"))) {
      for (mask.paths.emplace_back(); !field.empty();)
        mask.paths.back().push_back(upper_case(take_until(field, '.')));
    }
    if (mask.paths.empty()) return bad_mask(name + ".fields", "is empty");
  }
  return out;
}

std::optional<Mask> Masks::of(const std::string& topic) const {
  std::optional<Mask> all;
  for (const auto& [topics, mask] : rules_) {
    if (!RE2::FullMatch(topic, *topics)) continue;
    if (!all) all.emplace();
    all->paths.insert(all->paths.end(), mask.paths.begin(), mask.paths.end());
  }
  return all;
}

}  // namespace millrace::search
