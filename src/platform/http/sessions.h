// Logins of browsers. The credentials stay in this process; the browser holds only a random cookie (RFC 6265).
#pragma once

#include <functional>
#include <map>
#include <mutex>

#include "platform/http/message.h"

namespace millrace::http {

/// A request with this header does not count as activity: a page that refreshes itself sends it.
inline constexpr std::string_view kBackgroundHeader = "x-background";

/// A browser sends one value for each path that has a cookie of this name.
std::vector<std::string_view> cookies_named(const Request& request, std::string_view name);

/// Thread-safe.
class Sessions {
 public:
  static constexpr size_t kCountMax = 10'000;
  static constexpr size_t kOfOneUserMax = 100;

  struct Policy {
    std::string
        cookie;  ///< its name; cookies ignore ports, so it should differ between the servers of a host
    int64_t idle_ms = 0;
    int64_t total_ms = 0;
    bool secure = false;  ///< browsers reach the server by https, whatever a request looks like
  };

  Sessions(Policy policy, std::function<int64_t()> mono_ms)
      : policy_(std::move(policy)), mono_ms_(std::move(mono_ms)) {}

  /// For a token that expires. `state` belongs to the caller of open(), and has what it needs to get another token.
  struct Renewal {
    int64_t due_ms = INT64_MAX;  ///< monotonic
    std::string state{};
  };
  struct Entry {
    Credentials credentials{};
    Renewal renewal{};
  };

  /// Ends the request's session, and starts one for verified credentials. At a limit, the longest idle session
  /// of the user, else of anybody, ends. Returns the value of Set-Cookie. The cookie is valid for the folder of the
  /// request's path, so a proxy may put any prefix in front of it.
  std::string open(const Request& request, Entry entry);
  /// The credentials of the request's session in this realm. The caller must verify them: they may have been revoked.
  std::optional<Credentials> find(const Request& request, std::string_view realm);
  /// The session with this Credentials::session, unless it has ended.
  std::optional<Entry> entry(const std::string& id);
  /// The sessions of this realm whose renewal is due.
  std::vector<Entry> due(std::string_view realm);
  /// Replaces the entry that has the same Credentials::session, unless that has ended. This is no activity.
  void renew(Entry entry);
  void close(const std::string& id);
  /// Returns the value of Set-Cookie that removes the cookie.
  std::string removal(const Request& request) const;

 private:
  struct Session {
    Entry entry;
    int64_t opened_ms = 0;
    int64_t used_ms = 0;
  };

  /// The keys in `sessions_` that the request's cookies stand for.
  std::vector<std::string> keys_of(const Request& request) const;
  bool has_expired(const Session& session, int64_t now_ms) const;
  std::string cookie_for(const Request& request, std::string_view value) const;

  const Policy policy_;
  const std::function<int64_t()> mono_ms_;
  std::mutex mutex_;
  std::map<std::string, Session>
      sessions_;  // by the cookie's digest, so that a lookup's time reveals nothing
};

}  // namespace millrace::http
