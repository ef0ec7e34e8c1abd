#include "platform/http/sessions.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "io/posix_random.h"
#include "security/crypto.h"

namespace millrace::http {
namespace {

std::string session_key(std::string_view cookie) {
  return std::string(as_text(security::digest(security::Hash::sha256, as_bytes(cookie))));
}

}  // namespace

std::vector<std::string_view> cookies_named(const Request& request, std::string_view wanted) {
  std::vector<std::string_view> values;
  for (const auto& [name, text] : request.headers) {  // HTTP/2 may send a header for each cookie
    for (std::string_view rest = text; name == "cookie" && !rest.empty();) {
      std::string_view pair = trim(take_until(rest, ';'));
      if (take_until(pair, '=') == wanted) values.push_back(pair);
    }
  }
  return values;
}

std::string Sessions::open(const Request& request, Entry opened) {
  if (const std::optional<Credentials> earlier = find(request, opened.credentials.realm))
    close(earlier->session);
  Bytes random(32);
  io::PosixRandom().fill(random);
  const std::string value = security::to_base64(random, security::Base64::url);

  const int64_t now_ms = mono_ms_();
  const std::lock_guard lock(mutex_);
  std::erase_if(sessions_, [&](const auto& entry) { return has_expired(entry.second, now_ms); });
  const auto is_own = [&](const auto& entry) {
    const Credentials& other = entry.second.entry.credentials;
    return other.user == opened.credentials.user && other.realm == opened.credentials.realm;
  };
  const bool own_limit = static_cast<size_t>(std::ranges::count_if(sessions_, is_own)) >= kOfOneUserMax;
  if (own_limit || sessions_.size() >= kCountMax) {
    sessions_.erase(std::ranges::min_element(sessions_, {}, [&](const auto& entry) {
      return own_limit && !is_own(entry) ? INT64_MAX : entry.second.used_ms;
    }));
  }
  opened.credentials.session = session_key(value);
  sessions_[session_key(value)] = {std::move(opened), now_ms, now_ms};
  return cookie_for(request, value);
}

std::optional<Credentials> Sessions::find(const Request& request, std::string_view realm) {
  const int64_t now_ms = mono_ms_();
  for (const std::string& key : keys_of(request)) {
    const std::lock_guard lock(mutex_);
    const auto found = sessions_.find(key);
    if (found == sessions_.end() || found->second.entry.credentials.realm != realm) continue;
    if (has_expired(found->second, now_ms)) {
      sessions_.erase(found);
      continue;
    }
    if (request.header(kBackgroundHeader).empty()) found->second.used_ms = now_ms;
    return found->second.entry.credentials;
  }
  return std::nullopt;
}

std::optional<Sessions::Entry> Sessions::entry(const std::string& id) {
  const std::lock_guard lock(mutex_);
  const auto found = sessions_.find(id);
  if (found == sessions_.end() || has_expired(found->second, mono_ms_())) return std::nullopt;
  return found->second.entry;
}

std::vector<Sessions::Entry> Sessions::due(std::string_view realm) {
  const int64_t now_ms = mono_ms_();
  std::vector<Entry> out;
  const std::lock_guard lock(mutex_);
  for (const auto& [key, session] : sessions_) {
    if (session.entry.renewal.due_ms <= now_ms && session.entry.credentials.realm == realm &&
        !has_expired(session, now_ms))
      out.push_back(session.entry);
  }
  return out;
}

void Sessions::renew(Entry entry) {
  const std::lock_guard lock(mutex_);
  if (const auto found = sessions_.find(entry.credentials.session); found != sessions_.end())
    found->second.entry = std::move(entry);
}

void Sessions::close(const std::string& id) {
  const std::lock_guard lock(mutex_);
  sessions_.erase(id);
}

std::string Sessions::removal(const Request& request) const {
  return cookie_for(request, "") + "; Max-Age=0";
}

std::vector<std::string> Sessions::keys_of(const Request& request) const {
  std::vector<std::string> keys;
  for (const std::string_view cookie : cookies_named(request, policy_.cookie))
    keys.push_back(session_key(cookie));
  return keys;
}

bool Sessions::has_expired(const Session& session, int64_t now_ms) const {
  return now_ms - session.used_ms >= policy_.idle_ms || now_ms - session.opened_ms >= policy_.total_ms;
}

std::string Sessions::cookie_for(const Request& request, std::string_view value) const {
  // A proxy may have ended TLS; the origin is the one that the browser sees.
  const bool secure = policy_.secure || request.tls || request.header("origin").starts_with("https:");
  return fmt::format("{}={}; HttpOnly; SameSite=Strict{}", policy_.cookie, value, secure ? "; Secure" : "");
}

}  // namespace millrace::http
