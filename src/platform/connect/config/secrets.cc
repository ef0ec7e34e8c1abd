#include "platform/connect/config/secrets.h"

#include <re2/re2.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "base/strings/text.h"
#include "platform/http/message.h"

namespace millrace::connect {
namespace {

constexpr size_t kCutTextBytes = 128;  // what bounded_text() keeps
constexpr size_t kPathBytesMax = 16 << 10;

/// Where bounded_text() has first cut a value, perhaps in the middle of a secret; 0 if nowhere.
size_t cut_in(std::string_view text) {
  constexpr size_t kChecksumDigits = 8;
  for (size_t at = text.find('~', kCutTextBytes); at != std::string_view::npos; at = text.find('~', at + 1)) {
    const std::string_view digits = text.substr(at + 1, kChecksumDigits);
    if (digits.size() == kChecksumDigits &&
        digits.find_first_not_of("0123456789abcdef") == std::string_view::npos)
      return at;
  }
  return 0;
}

/// Parts of `value`, in the order of their starts. They may overlap.
std::vector<std::string_view> embedded_passwords(std::string_view value) {
  // Latin-1, so that the expressions match any bytes. A password may contain '@', so the last one ends it.
  static const RE2 kUserInfo(R"(//[^/:@\s]*:([^\s,]+)@)", RE2::Latin1);
  static const RE2 kParameter(
      R"re((?i)(?:password|passwd|pwd|secret|token|(?:api|access|account|secret|private)[-_.]?key|[?&](?:key|sig|signature|pass|x-amz-signature))\s*=\s*(?:"([^"]*)"|'([^']*)'|\{([^}]*)\}|([^&;]*)))re",
      RE2::Latin1);
  std::vector<std::string_view> passwords;
  const auto keep = [&](re2::StringPiece part) {
    const std::string_view text(part.data(), part.size());
    if (!text.empty() && !is_reference(text)) passwords.push_back(text);
  };
  re2::StringPiece found[4];
  for (re2::StringPiece rest(value.data(), value.size()); RE2::FindAndConsume(&rest, kUserInfo, found);)
    keep(found[0]);
  for (re2::StringPiece rest(value.data(), value.size());
       RE2::FindAndConsume(&rest, kParameter, found, found + 1, found + 2, found + 3);)
    std::ranges::for_each(found, keep);
  std::ranges::sort(passwords, {}, [](std::string_view part) { return part.data(); });
  return passwords;
}

/// Those that overlap are joined.
std::vector<std::string_view> hidden_parts(std::string_view value) {
  std::vector<std::string_view> parts;
  for (const std::string_view password : embedded_passwords(value)) {
    if (parts.empty() || password.begin() >= parts.back().end()) {
      parts.push_back(password);
    } else {
      parts.back() = {parts.back().begin(), std::max(parts.back().end(), password.end())};
    }
  }
  return parts;
}

/// "password=" or "user:": what says which secret follows `text`.
std::string_view label_at_end(std::string_view text) {
  return text.substr(text.find_last_of("/?&; ") + 1);
}

}  // namespace

bool is_reference(std::string_view value) {
  return value.starts_with("${") && value.contains(':') && value.find('}') == value.size() - 1;
}

std::string without_embedded_secrets(std::string_view value) {
  std::string out;
  auto done = value.begin();
  for (const std::string_view part : hidden_parts(value)) {
    out.append(done, part.begin()).append(kHidden);
    done = part.end();
  }
  return out.append(done, value.end());
}

std::optional<std::string> with_embedded_secrets(std::string_view hidden, std::string_view original) {
  std::string out;
  auto done = original.begin();
  for (const std::string_view part : hidden_parts(original)) {
    const size_t at = hidden.find(kHidden);
    if (at == std::string_view::npos ||
        label_at_end(hidden.substr(0, at)) != label_at_end({done, part.begin()}))
      return std::nullopt;
    out.append(hidden.substr(0, at)).append(part);
    hidden.remove_prefix(at + kHidden.size());
    done = part.end();
  }
  return hidden.contains(kHidden) ? std::nullopt : std::optional(out.append(hidden));
}

bool looks_secret(std::string_view key) {
  std::string name = lower_case(key);
  std::ranges::replace_if(name, [](char c) { return c == '-' || c == '_'; }, '.');
  for (const std::string_view end :
       {"password", "passphrase", "secret", "secret.key", "secret.access.key", "token", "jaas.config",
        "user.info", "keystore.key", "private.key", "api.key", "apikey", "authorization", "credential",
        "confluent.license"}) {
    if (name.ends_with(end)) return true;
  }
  return false;
}

void Secrets::add(std::string_view secret) {
  constexpr size_t kPartBytesMin = 16;  // shorter parts are mostly words, such as "services"
  const auto keep = [this](std::string_view form, size_t bytes_min = 3) {
    if (form.size() >= bytes_min) secrets_.emplace(form);
  };
  if (secret.size() < 3) return;
  keep(secret);
  keep(http::percent_encode(secret));
  if (!secret.contains('/') || secret.size() > kPathBytesMax) return;
  keep(std::filesystem::path(secret).lexically_normal().native());
  if (take_prefix(secret, "http://") || take_prefix(secret, "https://")) {
    take_until(secret, '/');
    keep(secret, kPartBytesMin / 2);
  }
  while (!secret.empty()) {
    const std::string_view part = secret.substr(0, secret.find_first_of("/?&="));
    keep(part, kPartBytesMin);
    keep(http::percent_decode(part).value_or(""), kPartBytesMin);
    secret.remove_prefix(std::min(secret.size(), part.size() + 1));
  }
}

void Secrets::add_embedded(std::string_view value) {
  for (const std::string_view password : embedded_passwords(value)) {
    add(password);
    add(http::percent_decode(password).value_or(""));
  }
}

// All secrets are looked for in the original text: they may overlap each other, or be a part of "[hidden]".
std::string Secrets::remove_from(std::string text) const {
  constexpr size_t kSearchedBytesMax = 64 << 20;
  constexpr size_t kCutBytesMin = 3;
  if (secrets_.empty()) return text;
  if (secrets_.size() * text.size() > kSearchedBytesMax) return std::string(kHidden);
  std::vector<bool> hidden(text.size());
  const auto hide = [&](size_t at, size_t size) {
    std::fill_n(hidden.begin() + static_cast<ptrdiff_t>(at), size, true);
  };
  const size_t cut = cut_in(text);
  for (const std::string& secret : secrets_) {
    for (size_t at = text.find(secret); at != std::string::npos; at = text.find(secret, at + secret.size()))
      hide(at, secret.size());
    for (size_t size = kCutBytesMin; size <= std::min({cut, secret.size(), kCutTextBytes}); ++size) {
      if (text.compare(cut - size, size, secret, 0, size) == 0) hide(cut - size, size);
    }
  }
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (!hidden[i]) out += text[i];
    if (hidden[i] && (i == 0 || !hidden[i - 1])) out += kHidden;
  }
  return out;
}

}  // namespace millrace::connect
