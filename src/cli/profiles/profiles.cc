#include "cli/profiles/profiles.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/strings/properties.h"
#include "base/strings/similar_names.h"
#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/security/credential_files.h"
#include "client/addresses.h"
#include "io/posix_host.h"
#include "io/text_file.h"

namespace millrace::cli {
namespace {

constexpr char kCurrentProfileFile[] = "current";
constexpr char kProfileExtension[] = ".properties";

/// Empty if the user has no home directory.
std::string profiles_folder() {
  const std::string config = io::environment_text("XDG_CONFIG_HOME");
  if (!config.empty()) return config + "/millrace/profiles";
  const std::string home = io::environment_text("HOME");
  return home.empty() ? "" : home + "/.config/millrace/profiles";
}

std::string profile_path(const std::string& name) {
  return profiles_folder() + "/" + name + kProfileExtension;
}

std::vector<std::string> profile_names() {
  std::vector<std::string> names;
  std::error_code error;  // a missing folder has no profiles
  for (std::filesystem::directory_iterator at(profiles_folder(), error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() == kProfileExtension) names.push_back(at->path().stem());
  }
  std::ranges::sort(names);
  return names;
}

std::string current_profile() {
  if (profiles_folder().empty()) return "";
  const Result<std::string> text = io::read_text_file(profiles_folder() + "/" + kCurrentProfileFile);
  return text.ok() ? std::string(trim(*text)) : "";
}

Status check_profile_exists(const std::string& name) {
  const std::vector<std::string> names = profile_names();
  if (std::ranges::contains(names, name)) return {};
  const std::string advice = did_you_mean(similar_names(name, names));
  return Error(ErrorCode::not_found,
               fmt::format("there is no profile {}{}", name,
                           advice.empty() ? "; \"millrace profile list\" shows the profiles" : advice));
}

Status remove_profile_file(const std::string& path) {
  std::error_code error;
  std::filesystem::remove(path, error);
  if (error) return Error(ErrorCode::io_error, fmt::format("cannot remove {}: {}", path, error.message()));
  return {};
}

Result<std::string> property_line(const std::string& setting) {
  if (setting.find_first_of("\r\n") != std::string::npos)
    return Error(ErrorCode::invalid_argument, "a setting with several lines needs --command-config");
  TRY(parse_pair(setting));
  std::string line;
  for (const char c : setting) line.append(c == '\\' ? 2 : 1, c);
  return line + "\n";
}

}  // namespace

Status choose_cluster(CommandContext& context) {
  ConnectionOptions& connection = context.connection;
  std::string name = context.profile;
  if (name.empty() && connection.command_config.empty()) name = io::environment_text("MILLRACE_PROFILE");
  if (name.empty()) {
    for (const auto& [value, variable] : {std::pair{&connection.bootstrap, "MILLRACE_BOOTSTRAP"},
                                          {&connection.command_config, "MILLRACE_COMMAND_CONFIG"},
                                          {&context.registry_urls, "MILLRACE_SCHEMA_REGISTRY"},
                                          {&context.connect_url, "MILLRACE_CONNECT_URL"},
                                          {&context.connect_user, "MILLRACE_CONNECT_USER"}}) {
      if (value->empty()) *value = io::environment_text(variable);
    }
    if (connection.bootstrap.empty() && connection.command_config.empty() &&
        !io::environment_variable("MILLRACE_PROFILE"))
      name = current_profile();
  }
  if (name.empty()) return {};
  TRY(check_profile_exists(name));
  connection.command_config = profile_path(name);
  return {};
}

Status execute(const ProfileCreate& options, const CommandContext&) {
  const std::string name = lower_case(options.name);
  if (name.empty() || name.starts_with('.') ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") != std::string::npos)
    return Error(ErrorCode::invalid_argument, "the name of a profile has letters, digits, '.', '_' and '-'");
  if (profiles_folder().empty()) return Error(ErrorCode::invalid_argument, "set HOME or XDG_CONFIG_HOME");
  if (!options.replace && std::ranges::contains(profile_names(), options.name))
    return Error(ErrorCode::already_exists, fmt::format("profile {} exists; use --replace", options.name));
  std::string text;
  if (!options.file.empty()) {
    TRY_ASSIGN(text, io::read_text_file(options.file));
    TRY(parse_properties(text));
    text += "\n";
  }
  std::vector<std::string> settings = options.settings;
  if (!options.bootstrap.empty()) {
    TRY(client::parse_bootstrap(options.bootstrap));
    settings.push_back("bootstrap.servers=" + options.bootstrap);
  }
  for (const std::string& setting : settings) {
    TRY_ASSIGN(const std::string line, property_line(setting));
    text += line;  // the last line with a key counts
  }
  if (text.empty()) return Error(ErrorCode::invalid_argument, "specify -b, --command-config or --set");
  TRY(write_private_files(profiles_folder(), {{options.name + kProfileExtension, text}}));
  return print(fmt::format("wrote {}\n\"millrace profile use {}\" makes it the default\n",
                           profile_path(options.name), options.name));
}

Status execute(const ProfileUse& options, const CommandContext&) {
  if (options.name.empty())
    return current_profile().empty() ? Status()
                                     : remove_profile_file(profiles_folder() + "/" + kCurrentProfileFile);
  TRY(check_profile_exists(options.name));
  TRY(write_private_files(profiles_folder(), {{kCurrentProfileFile, options.name + "\n"}}));
  for (const char* variable : {"MILLRACE_PROFILE", "MILLRACE_BOOTSTRAP", "MILLRACE_COMMAND_CONFIG"}) {
    if (!io::environment_text(variable).empty())
      complain(fmt::format("the profile is not used while {0} is set: unset {0}", variable));
  }
  return {};
}

Status execute(const ProfileList&, const CommandContext& context) {
  Table table({{"profile", "PROFILE"}, {"current", "CURRENT"}, {"bootstrap", "BROKERS"}, {"file", "FILE"}});
  const std::string current = current_profile();
  for (const std::string& name : profile_names()) {
    const Result<std::string> brokers =
        client_property({.command_config = profile_path(name)}, "bootstrap.servers");
    table.add({name, name == current, brokers.ok() && !brokers->empty() ? Cell(*brokers) : Cell(),
               profile_path(name)});
  }
  return print_table(table, context.output, "there are no profiles; \"millrace profile create\" creates one");
}

Status execute(const ProfileDelete& options, const CommandContext& context) {
  TRY(check_profile_exists(options.name));
  TRY(confirm(options.yes, "deleting the profile " + options.name));
  if (current_profile() == options.name) TRY(execute(ProfileUse{}, context));
  return remove_profile_file(profile_path(options.name));
}

}  // namespace millrace::cli
