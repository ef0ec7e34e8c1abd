#include "platform/connect/config/local_access.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <filesystem>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_host.h"
#include "platform/connect/api/plugin.h"
#include "platform/connect/config/catalog.h"
#include "security/secret_references.h"

namespace millrace::connect {
namespace {

namespace fs = std::filesystem;

constexpr std::pair<std::string_view, std::string_view> kProviderKinds[] = {
    {"file", "FileConfigProvider"},
    {"directory", "DirectoryConfigProvider"},
    {"env", "EnvVarConfigProvider"}};

std::vector<std::string> folder_list(std::string_view text) {
  const std::vector<std::string_view> items = split_list(text);
  return {items.begin(), items.end()};
}

/// Empty if the path cannot be resolved.
fs::path real_path(const fs::path& path) {
  std::error_code failed;
  const fs::path whole = fs::absolute(path, failed);
  // The second pass resolves the links that follow "missing/..", which the first one only shortens.
  fs::path real = fs::weakly_canonical(fs::weakly_canonical(whole, failed), failed);
  for (fs::path part = real; part.has_relative_path(); part = part.parent_path()) {
    if (fs::is_symlink(part, failed)) return {};  // it points to a file that does not exist yet
  }
  return real;
}

Result<std::string> path_within(const std::vector<std::string>& folders, std::string_view path,
                                std::string_view key) {
  if (!folders.empty() && !path.contains('\0')) {
    const std::string real = real_path(fs::path(folders.front()) / path);
    for (const std::string& folder : folders) {
      const fs::path root = real_path(folder);
      if (!root.empty() && (real + "/").starts_with((root / "").native())) return real;
    }
  }
  return Error(
      ErrorCode::permission_denied,
      fmt::format("{} is outside the folders that this worker allows ({}); add its folder to the worker's {}",
                  bounded_text(path), folders.empty() ? "none" : fmt::format("{}", fmt::join(folders, ", ")),
                  key));
}

}  // namespace

Result<LocalAccess> LocalAccess::of(std::string_view allowed_paths, const service::Settings& worker) {
  LocalAccess out;
  out.folders_ = folder_list(allowed_paths);
  for (const std::string& name : folder_list(worker.text("config.providers"))) {
    const std::string prefix = "config.providers." + name;
    const std::string class_name = worker.text(prefix + ".class", name);
    Provider& provider = out.providers_[name];
    for (const auto& [kind, java_name] : kProviderKinds) {
      if (class_name == kind || simple_name(class_name) == java_name) provider.kind = kind;
    }
    if (provider.kind.empty())
      return wrong_setting(prefix + ".class",
                           "use FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider");
    provider.folders = folder_list(worker.text(prefix + ".param.allowed.paths", allowed_paths));
    provider.variables = worker.text(prefix + ".param.allowlist.pattern", ".*");
    if (!RE2(provider.variables, RE2::Quiet).ok())
      return wrong_setting(prefix + ".param.allowlist.pattern", "this is not a valid regular expression");
  }
  return out;
}

LocalAccess LocalAccess::unlimited() const {
  LocalAccess out = *this;
  out.unlimited_ = true;
  for (const auto& [kind, java_name] : kProviderKinds)
    out.providers_.try_emplace(std::string(kind), Provider{std::string(kind), {}, ".*"});
  return out;
}

Result<std::string> LocalAccess::allowed_path(std::string_view path) const {
  if (unlimited_) return std::string(path);
  return path_within(folders_, path, "allowed.paths");
}

Result<std::string> LocalAccess::look_up(const Provider& provider, std::string_view reference) const {
  security::SecretSources sources;
  sources.file = [&](const std::string& path) -> Result<std::string> {
    if (unlimited_) return io::read_local_file(path);
    TRY_ASSIGN(const std::string real,
               path_within(provider.folders, path, "config.providers.NAME.param.allowed.paths"));
    return io::read_local_file(real);
  };
  sources.variable = [&](const std::string& name) -> std::optional<std::string> {
    return RE2::FullMatch(name, provider.variables) ? io::environment_variable(name) : std::nullopt;
  };
  return security::resolve_secrets(fmt::format("${{{}:{}}}", provider.kind, reference), sources);
}

Result<std::string> LocalAccess::resolve(std::string_view value, Secrets& secrets) const {
  constexpr size_t kResolvedBytesMax = 2 << 20;
  std::string out;
  for (size_t start = value.find("${"); start != std::string_view::npos; start = value.find("${")) {
    const size_t end = value.find('}', start);
    if (end == std::string_view::npos) break;
    std::string_view reference = value.substr(start + 2, end - start - 2);
    const std::string_view name = take_until(reference, ':');
    const auto provider = providers_.find(name);
    if (provider == providers_.end() || reference.empty()) {
      if (!reference.empty() && (name == "file" || name == "directory" || name == "env"))
        return Error(
            ErrorCode::invalid_config,
            fmt::format("this worker has no provider '{}'; add it to the worker's config.providers", name));
      out += value.substr(0, end + 1);  // a connector's own placeholder, such as ${topic}
    } else {
      if (reference.contains("${"))
        return Error(ErrorCode::invalid_config, "a reference cannot contain another one");
      TRY_ASSIGN(const std::string secret, look_up(provider->second, reference));
      secrets.add(secret);
      out.append(value.substr(0, start)).append(secret);
      if (out.size() > kResolvedBytesMax) return Error(ErrorCode::invalid_config, "the value is too long");
    }
    value.remove_prefix(end + 1);
  }
  return out.append(value);
}

}  // namespace millrace::connect
