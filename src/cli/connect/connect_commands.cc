#include "cli/connect/connect_commands.h"

#include <fmt/core.h>

#include <thread>

#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/connect/worker_client.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "platform/connect/config/connector_file.h"

namespace millrace::cli {
namespace {

using serde::text_member;

Cell number_cell(const Json& object, std::string_view key) {
  const std::optional<int64_t> number = serde::integer_member(object, key);
  return number ? Cell(*number) : Cell();
}

bool has_failed(const Json& part) {
  return text_member(part, "state") == "FAILED";
}

bool is_waiting(const Json& task) {
  return serde::boolean_member(task, "waiting") == true;
}

int64_t skipped_by(const Json& tasks) {
  int64_t count = 0;
  for (const Json& task : tasks) count += serde::integer_member(task, "skipped").value_or(0);
  return count;
}

/// Messages of a worker have several lines.
std::string indented_lines(std::string_view text) {
  std::string out;
  while (!text.empty()) out += "  " + printable(take_until(text, '\n')) + "\n";
  return out;
}

/// "reading the tables [#####...............] 250000 of about 1000000"
std::string progress_text(const Json& progress) {
  constexpr int64_t kBarWidth = 20;
  const int64_t done = serde::integer_member(progress, "done").value_or(0);
  const int64_t total = serde::integer_member(progress, "total").value_or(0);
  const std::string phase = progress.is_null() ? "connecting" : printable(text_member(progress, "phase"));
  if (done <= 0 || total < done) return done <= 0 ? phase : fmt::format("{}: {}", phase, done);
  const auto filled = static_cast<size_t>(static_cast<double>(done) / static_cast<double>(total) * kBarWidth);
  return fmt::format("{} [{:.<{}}] {} of about {}", phase, std::string(filled, '#'), kBarWidth, done, total);
}

std::string verification_text(const Json& report) {
  const auto count = [keys = serde::member(report, "keys")](std::string_view name) {
    return serde::integer_member(keys, name).value_or(0);
  };
  Table table({{"table", "TABLE"}, {"key", "KEY"}, {"problem", "PROBLEM"}, {"columns", "COLUMNS"}});
  for (const Json& difference : serde::member(report, "differences")) {
    std::string columns;
    for (const Json& column : serde::member(difference, "columns"))
      columns += (columns.empty() ? "" : ", ") + (column.is_string() ? column.get<std::string>() : "");
    table.add({text_member(difference, "table"), text_member(difference, "key"),
               text_member(difference, "problem"), columns});
  }
  std::string text = table.size() > 0 ? table.text() + "\n" : "";
  text += fmt::format("Equal keys: {}\nDifferent keys: {}", count("equal"), count("different"));
  text += std::cmp_less(table.size(), count("different")) ? fmt::format(" ({} are listed)\n", table.size())
                                                          : "\n";
  constexpr std::pair<std::string_view, std::string_view> kFurtherCounts[] = {
      {"repaired", "Sent again"},
      {"changing", "Not checked, because they changed meanwhile"},
      {"expired", "Not checked, because retention has deleted records"},
      {"without_key", "Not checked, because the rows have no key"}};
  for (const auto& [name, title] : kFurtherCounts) {
    if (count(name) > 0) text += fmt::format("{}: {}\n", title, count(name));
  }
  for (const Json& note : serde::member(report, "notes"))
    text += printable(note.is_string() ? note.get<std::string>() : "") + "\n";
  return text;
}

class ConnectTool {
 public:
  ConnectTool(const ConnectCommand& command, Output output, const WorkerClient& worker)
      : command_(command), output_(output), worker_(worker) {}

  Status run() {
    using Verb = ConnectCommand::Verb;
    switch (command_.verb) {
      case Verb::list:
        return list();
      case Verb::status:
        return status();
      case Verb::create:
        return create();
      case Verb::alter:
        return alter();
      case Verb::validate:
        return validate();
      case Verb::restart:
        return change("POST",
                      command_.task >= 0
                          ? fmt::format("/tasks/{}/restart", command_.task)
                          : fmt::format("/restart?includeTasks=true&onlyFailed={}", command_.only_failed),
                      "restarting");
      case Verb::pause:
        return change("PUT", "/pause", "pausing");
      case Verb::resume:
        return change("PUT", "/resume", "resuming");
      case Verb::stop:
        return change("PUT", "/stop", "stopping");
      case Verb::remove:
        TRY(confirm(command_.yes, "delete connector " + command_.name));
        return change("DELETE", "", "deleted");
      case Verb::offsets:
        return offsets();
      case Verb::verify:
        return verify();
      case Verb::plugins:
        return command_.name.empty() ? plugins() : plugin_options();
    }
    return {};
  }

 private:
  Status show(const Json& answer, const std::string& text) const {
    return print(output_ == Output::json ? render_json(answer) : text);
  }

  Status change(const char* method, const std::string& rest, std::string_view verb,
                std::string body = "") const {
    TRY(worker_.ask(method, connector_path(command_.name) + rest, std::move(body)));
    return show({{"name", command_.name}, {"result", verb}},
                fmt::format("{} connector {}\n", verb, printable(command_.name)));
  }

  Status list() const {
    TRY_ASSIGN(const Json all, worker_.ask("GET", "/connectors?expand=status&expand=info"));
    Table table({{"name", "CONNECTOR"},
                 {"type", "TYPE"},
                 {"class", "CLASS"},
                 {"state", "STATE"},
                 {"running", "RUNNING"},
                 {"tasks", "TASKS"},
                 {"lag", "LAG"}});
    for (const auto& entry : all.items()) {
      const Json status = serde::member(entry.value(), "status");
      const Json tasks = serde::member(status, "tasks");
      int64_t running = 0;
      std::optional<int64_t> lag;
      for (const Json& task : tasks) {
        running += text_member(task, "state") == "RUNNING" ? 1 : 0;
        if (const auto behind = serde::integer_member(task, "lag")) lag = lag.value_or(0) + *behind;
      }
      const std::string name =
          text_member(serde::member(serde::member(entry.value(), "info"), "config"), "connector.class");
      table.add({entry.key(), text_member(status, "type"), name.substr(name.rfind('.') + 1),
                 std::ranges::any_of(tasks, has_failed)   ? "FAILED"
                 : std::ranges::any_of(tasks, is_waiting) ? "WAITING"
                 : skipped_by(tasks) > 0 ? "SKIPPING"
                                         : text_member(serde::member(status, "connector"), "state"),
                 running, std::ssize(tasks), lag ? Cell(*lag) : Cell()});
    }
    return print(table.render(output_));
  }

  Status status() const {
    TRY_ASSIGN(const Json answer, worker_.ask("GET", connector_path(command_.name) + "/status"));
    const Json connector = serde::member(answer, "connector");
    std::string failures = has_failed(connector) ? "\nThe connector has failed:\n" +
                                                       indented_lines(text_member(connector, "trace"))
                                                 : "";
    Table table(
        {{"id", "TASK"}, {"state", "STATE"}, {"worker", "WORKER"}, {"lag", "LAG"}, {"activity", "ACTIVITY"}});
    for (const Json& task : serde::member(answer, "tasks")) {
      table.add({number_cell(task, "id"), text_member(task, "state"), text_member(task, "worker_id"),
                 number_cell(task, "lag"), text_member(task, "activity")});
      if (has_failed(task))
        failures += fmt::format("\nTask {} has failed:\n{}", serde::integer_member(task, "id").value_or(0),
                                indented_lines(text_member(task, "trace")));
    }
    const int64_t skipped = skipped_by(serde::member(answer, "tasks"));
    const std::string skips = skipped == 0
                                  ? ""
                                  : fmt::format("\nSkipped records: {}. They are in the topic {}.\n", skipped,
                                                printable(text_member(answer, "dead_letter_topic")));
    TRY(show(answer, printable(fmt::format("{} {} is {}", text_member(answer, "type"), command_.name,
                                           text_member(connector, "state"))) +
                         "\n" + (table.size() > 0 ? "\n" + table.text() : "") + skips + failures));
    if (failures.empty() && skipped == 0) return {};
    if (failures.empty())
      return Error(
          ErrorCode::io_error,
          "correct the cause and replay the dead letters, then clear the count: millrace connect restart " +
              command_.name);
    if (failures.contains("A restart does not help"))
      return Error(ErrorCode::io_error, "the connector needs new offsets");
    return Error(ErrorCode::io_error,
                 "correct the cause, then run: millrace connect restart " + command_.name);
  }

  Result<connect::ConnectorDefinition> definition() const {
    connect::ConnectorDefinition out;
    if (!command_.file.empty()) {
      TRY_ASSIGN(out, connect::read_connector_file(command_.file));
    }
    for (const std::string& text : command_.settings) {
      TRY_ASSIGN(const auto setting, parse_pair(text));
      out.properties[setting.first] = setting.second;
    }
    if (!command_.name.empty()) out.properties["name"] = command_.name;
    for (const char* key : {"connector.class", "name"}) {
      if (out.properties[key].empty())
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the connector has no {0}; add it to the file, or use --set {0}=...", key));
    }
    return out;
  }

  Status create() const {
    TRY_ASSIGN(const connect::ConnectorDefinition given, definition());
    const std::string& name = given.properties.at("name");
    Json request{{"name", name}, {"config", given.properties}};
    if (given.target.value_or(connect::TargetState::started) != connect::TargetState::started)
      request["initial_state"] = given.target == connect::TargetState::paused ? "PAUSED" : "STOPPED";
    const Result<Json> stored =
        command_.replace
            ? worker_.ask("PUT", connector_path(name) + "/config", serde::dump_json(given.properties))
            : worker_.ask("POST", "/connectors", serde::dump_json(request));
    if (stored.code() == ErrorCode::already_exists)
      return Error(ErrorCode::policy_violation, stored.error().message + "; --replace changes its settings");
    TRY(stored);
    const std::string_view verb = command_.replace ? "stored" : "created";
    return show({{"name", name}, {"result", verb}}, fmt::format("{} connector {}\n", verb, printable(name)));
  }

  /// By PATCH (KIP-477), so the secrets that are not named never pass through here.
  Status alter() const {
    Json changes = Json::object();
    for (const std::string& text : command_.settings) {
      TRY_ASSIGN(const auto setting, parse_pair(text));
      changes[setting.first] = setting.second;
    }
    for (const std::string& key : command_.unset) changes[key] = nullptr;
    if (changes.empty())
      return Error(ErrorCode::invalid_argument, "specify what to change: --set key=value or --unset key");
    return change("PATCH", "/config", "changed", serde::dump_json(changes));
  }

  Status validate() const {
    TRY_ASSIGN(const connect::ConnectorDefinition given, definition());
    TRY_ASSIGN(const Json answer,
               worker_.ask("PUT",
                           fmt::format("/connector-plugins/{}/config/validate",
                                       http::percent_encode(given.properties.at("connector.class"))),
                           serde::dump_json(given.properties)));
    Table table({{"key", "KEY"}, {"problem", "PROBLEM"}});
    for (const Json& entry : serde::member(answer, "configs")) {
      const Json value = serde::member(entry, "value");
      for (const Json& error : serde::member(value, "errors")) {
        const std::string problem = error.is_string() ? error.get<std::string>() : "";
        std::string_view lines = problem;  // a row for each, because a cell shows a line end as \x0a
        do {
          table.add({text_member(value, "name"), std::string(take_until(lines, '\n'))});
        } while (!lines.empty());
      }
    }
    for (const Json& key : serde::member(answer, "ignored_keys"))
      complain(fmt::format("warning: the key {} has no effect", serde::dump_json(key)));
    TRY(show(json_of(table), table.size() == 0 ? "the settings are valid\n" : table.text()));
    return table.size() == 0 ? Status() : Error(ErrorCode::policy_violation, "the settings are not valid");
  }

  Status offsets() const {
    const std::string path = connector_path(command_.name) + "/offsets";
    if (command_.reset) {
      TRY(confirm(command_.yes, "delete the offsets of connector " + command_.name));
      TRY(worker_.ask("DELETE", path));
    } else if (!command_.file.empty()) {
      TRY_ASSIGN(std::string body, read_file_argument(command_.file));
      TRY(worker_.ask("PATCH", path, std::move(body)));
    }
    TRY_ASSIGN(const Json answer, worker_.ask("GET", path + (command_.with_secrets ? "?secrets=true" : "")));
    Table table({{"partition", "PARTITION"}, {"offset", "OFFSET"}});
    for (const Json& entry : serde::member(answer, "offsets"))
      table.add({serde::dump_json(serde::member(entry, "partition")),
                 serde::dump_json(serde::member(entry, "offset"))});
    return show(answer, table.text());
  }

  Status verify() const {
    const std::string path = connector_path(command_.name) + "/verification";
    if (command_.cancel) {
      TRY_ASSIGN(const Json latest, worker_.ask("GET", path));
      if (text_member(latest, "state") != "RUNNING")
        return Error(ErrorCode::policy_violation, "no verification is running");
      return change("DELETE", "/verification", "cancelled the verification of");
    }
    const Json request{{"repair", command_.repair},
                       {"rows_per_second", command_.rows_per_second},
                       {"wait_ms", command_.wait_seconds * 1000}};
    TRY_ASSIGN(Json report, command_.shows_last ? worker_.ask("GET", path)
                                                : worker_.ask("POST", path, serde::dump_json(request)));
    TRY(follow_verification(path, report));
    const std::string state = text_member(report, "state");
    TRY(show(report, state == "FAILED" ? "" : verification_text(report)));
    if (state == "EQUAL") return {};
    if (state == "FAILED")
      return Error(ErrorCode::io_error, "the verification has failed: " + text_member(report, "error"));
    if (state != "DIFFERENT") return Error(ErrorCode::io_error, "not everything could be compared");
    return Error(
        ErrorCode::io_error,
        serde::boolean_member(report, "repair") == true
            ? "these keys still differ after the repair, which deletes no row that has no record in the topic"
            : "the keys differ; --repair sends them again");
  }

  Status follow_verification(const std::string& path, Json& report) const {
    std::mutex mutex;  // guards the report
    const ProgressLine line([&](int64_t) {
      const std::lock_guard lock(mutex);
      return progress_text(serde::member(report, "progress"));
    });
    const std::string id = text_member(report, "id");
    while (text_member(report, "state") == "RUNNING") {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      Result<Json> next = worker_.ask("GET", path);
      if (next.code() == ErrorCode::not_found || (next.ok() && text_member(*next, "id") != id))
        return Error(ErrorCode::io_error, "the verification was cancelled");
      TRY(next);
      const std::lock_guard lock(mutex);
      report = std::move(*next);
    }
    return {};
  }

  /// For a narrow table: a class without its package, which names it too, and a sentence without its details.
  static std::string abridged(std::string_view field, const std::string& text) {
    if (field == "class") return text.substr(text.rfind('.') + 1);
    const size_t end = field == "guarantee" || field == "tried" ? text.find_first_of(",;") : text.npos;
    return end == text.npos ? text : text.substr(0, end) + " ...";
  }

  Status plugins() const {
    TRY_ASSIGN(const Json all, worker_.ask("GET", "/connector-plugins?connectorsOnly=false"));
    Table table({{"class", "CLASS"},
                 {"type", "TYPE"},
                 {"version", "VERSION"},
                 {"licence", "LICENCE"},
                 {"author", "AUTHOR"},
                 {"guarantee", "GUARANTEE"},
                 {"tried", "TRIED"}});
    for (const Json& plugin : all) {
      if (!text_member(plugin, "type").starts_with(command_.type)) continue;
      std::vector<Cell> row;
      for (const Column& column : table.columns()) {
        const std::string text = text_member(plugin, column.field);
        row.push_back(text.empty() ? Cell()
                                   : Cell(output_ == Output::json ? text : abridged(column.field, text)));
      }
      table.add(std::move(row));
    }
    return print(table.render(output_));
  }

  /// Empty for a plug-in that is not in the catalogue, and from a Java worker.
  Result<std::string> catalogue_entry() const {
    TRY_ASSIGN(const Json found,
               worker_.ask("GET", "/connector-plugins?class=" + http::percent_encode(command_.name)));
    if (!found.is_array() || found.empty() || text_member(found[0], "example").empty()) return std::string();
    const auto part = [&](const char* name) { return printable(text_member(found[0], name)); };
    std::string text = fmt::format("{}\nGuarantee: {}\nTests: {}\n\nExample:\n    connector.class={}\n",
                                   part("summary"), part("guarantee"), part("tried"), part("class"));
    const std::string example = text_member(found[0], "example");
    for (std::string_view lines = example; !lines.empty();)
      text += fmt::format("    {}\n", printable(take_until(lines, '\n')));
    return text + "\n";
  }

  Status plugin_options() const {
    TRY_ASSIGN(const Json options, worker_.ask("GET", fmt::format("/connector-plugins/{}/config",
                                                                  http::percent_encode(command_.name))));
    TRY_ASSIGN(std::string text, catalogue_entry());
    for (const Json& option : options) {
      const std::string usual = text_member(option, "default_value");
      text += printable(text_member(option, "name"));
      if (serde::boolean_member(option, "required") == true) text += " (required)";
      if (!usual.empty()) text += fmt::format(" (default: {})", printable(usual));
      text += "\n" + indented_lines(text_member(option, "documentation"));
      if (const Json allowed = serde::member(option, "allowed_values"); allowed.is_array())
        text += indented_lines("One of " + serde::dump_json(allowed));
    }
    return show(options, text);
  }

  const ConnectCommand& command_;
  const Output output_;
  const WorkerClient& worker_;
};

}  // namespace

Status execute(const ConnectCommand& command, const CommandContext& context) {
  TRY_ASSIGN(const auto worker, WorkerClient::open(context));
  return ConnectTool(command, context.output, *worker).run();
}

}  // namespace millrace::cli
