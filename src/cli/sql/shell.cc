#include "cli/sql/shell.h"

#include <fmt/core.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <clocale>
#include <csignal>
#include <fstream>
#include <iostream>
#include <sstream>

#include "base/strings/text.h"
#include "base/strings/text_decoder.h"
#include "cli/output/json.h"
#include "cli/sql/entities.h"
#include "cli/sql/input.h"
#include "cli/sql/line_editor.h"
#include "cli/sql/rows.h"
#include "cli/sql/sql_connection.h"
#include "io/posix_error.h"
#include "io/posix_host.h"
#include "millrace/version.h"
#include "platform/http/syntax.h"
#include "platform/sql/syntax/lexer.h"
#include "platform/sql/syntax/printer.h"
#include "platform/sql/syntax/property_name.h"
#include "platform/sql/syntax/spellings.h"

namespace millrace::cli {
namespace {

constexpr int kScriptDepthMax = 8;
constexpr size_t kColumnWidthMax = 10'000;
constexpr std::string_view kClearLine = "\r\x1b[K";
constexpr std::string_view kClearScreen = "\x1b[H\x1b[2J";
constexpr std::string_view kWaitingNote =
    "Waiting for new rows; Ctrl-C ends the query. For the old rows, too: SET "
    "'auto.offset.reset'='earliest';\n";

constexpr std::string_view kShellHelp = R"(Statements end with ';' and can have several lines. For example:
  SHOW TOPICS;  SHOW STREAMS;  SHOW TABLES;  SHOW QUERIES;  SHOW FUNCTIONS;
  SET 'auto.offset.reset'='earliest';
  SELECT * FROM orders EMIT CHANGES;

Commands of this program:
  RUN SCRIPT file              run the statements in a file
  OUTPUT [TABULAR|JSON]        show or change the output format
  SPOOL file|OFF               copy input and output to a file
  SERVER [url]                 show or change the server
  SET CLI WRAP ON|OFF          wrap or cut long values
  SET CLI COLUMN-WIDTH n       0 fits the columns to the terminal
  REQUEST PIPELINING [ON|OFF]  ON does not wait for earlier commands
  HISTORY, CLEAR, VERSION, HELP, EXIT

Tab completes, Ctrl-R searches the history, Ctrl-C ends a query, Ctrl-D exits.
)";

constexpr std::string_view kCompletedKeywords =
    "ADVANCE ARRAY BEGINNING BETWEEN BIGINT BOOLEAN BYTES CASE CAST CHANGES COLUMN CONNECTOR CONNECTORS DATE "
    "DAYS "
    "DECIMAL DELETE DISTINCT DOUBLE ELSE EMIT EXISTS EXTENDED FINAL FORMAT FROM FULL FUNCTION FUNCTIONS "
    "GRACE GROUP "
    "HAVING HEADERS HOPPING HOURS INNER INTEGER INTO JOIN KAFKA_TOPIC KEY KEY_FORMAT LEFT LIKE LIMIT "
    "MILLISECONDS "
    "MINUTES NULL OUTER PARTITION PARTITIONS PERIOD PRIMARY PROPERTIES QUERIES REPLACE REPLICAS RETENTION "
    "RIGHT "
    "ROWOFFSET ROWPARTITION ROWTIME SCRIPT SECONDS SELECT SESSION SINK SIZE SOURCE STREAM STREAMS STRING "
    "STRUCT "
    "TABLE TABLES THEN TIME TIMESTAMP TOPIC TOPICS TUMBLING TYPE TYPES VALUES VALUE_FORMAT VARCHAR VARIABLES "
    "WHEN "
    "WHERE WINDOW WINDOWEND WINDOWSTART WITH WITHIN";

std::atomic<bool> ctrl_c_pressed;  // layers: allow static: a signal handler has no other way to report

// Without SA_RESTART, so that the signal ends a blocking call.
void catch_ctrl_c() {
  struct sigaction action{};
  action.sa_handler = [](int) { ctrl_c_pressed = true; };
  ::sigaction(SIGINT, &action, nullptr);
}

std::string history_file() {
  if (const auto file = io::environment_variable("MILLRACE_SQL_HISTORY")) return *file;
  const std::optional<std::string> home = io::environment_variable("HOME");
  return home ? *home + "/.millrace_sql_history" : "";
}

// The URLs in a connector's properties and after SERVER can contain passwords, too.
bool may_save(const std::string& entry) {
  return !sql::mentions_secret(entry) && (!entry.contains("://") || !entry.contains('@'));
}

/// Removes the first word or quoted text of a command.
std::string take_argument(std::string_view& rest) {
  const sql::Token token = sql::Lexer(rest).next();
  rest = {token.text.data(), rest.data() + rest.size()};
  const std::string_view argument =
      token.is_quoted() ? token.text : rest.substr(0, rest.find_first_of(" \t\r"));
  rest.remove_prefix(argument.size());
  return token.is_quoted() ? token.value() : std::string(argument);
}

Error file_error(const std::string& path) {
  return {errno == ENOENT ? ErrorCode::not_found : ErrorCode::io_error,
          fmt::format("{}: {}", path, io::posix_message(errno))};
}

class Shell {
 public:
  explicit Shell(SqlOptions options) : options_(std::move(options)) {}

  Status run() {
    for (std::string_view definition : options_.definitions) {
      if (!definition.contains('=')) return Error(ErrorCode::invalid_argument, "write --define NAME=VALUE");
      const std::string name(take_until(definition, '='));
      session_.variables[name] = definition;
    }
    TRY_ASSIGN(connection_, SqlConnection::open(options_, ctrl_c_pressed));
    if (options_.file) return run_file(*options_.file);
    if (options_.execute) {
      std::istringstream lines(*options_.execute);
      return run_lines(lines);
    }
    return ::isatty(STDIN_FILENO) == 1 ? interact() : run_lines(std::cin);
  }

  void report(const Status& status) {
    if (!status.ok()) warn(printable_lines(fmt::format("Error: {}\n", status.error().message)));
  }

 private:
  // Sources of input

  Status interact() {
    TRY_ASSIGN(editor_, LineEditor::open(history_file(),
                                         [this](std::string_view before) { return vocabulary(before); }));
    report(show_version());
    TRY(show("Type HELP for the commands. Statements end with ';'.\n\n"));
    while (!exiting_) {
      const Result<std::vector<InputEntry>> entries = read_entries();
      if (!entries.ok()) {
        exiting_ = entries.code() == ErrorCode::closed;
        TRY(print("\n"));
        continue;
      }
      Status status;
      ctrl_c_pressed = false;
      for (const InputEntry& entry : *entries) {
        if (status.ok() && !stopped()) status = run_entry(entry);
      }
      report(status);
    }
    return {};
  }

  /// Reads lines until no statement is unfinished.
  Result<std::vector<InputEntry>> read_entries() {
    InputBuffer buffer;
    std::vector<InputEntry> entries;
    typed_.clear();
    do {
      TRY_ASSIGN(const std::string line, editor_->read(typed_.empty() ? "sql> " : "  -> "));
      if (const std::string word = upper_case(trim(line));
          !buffer.empty() && (word == "EXIT" || word == "QUIT")) {
        TRY(print("The statement is not finished. End it with ';', or discard it with Ctrl-C.\n"));
        continue;
      }
      typed_.append(line).append("\n");
      buffer.add_line(line);
      while (auto entry = buffer.next()) entries.push_back(std::move(*entry));
    } while (!buffer.empty());
    if (!entries.empty()) editor_->remember(as_one_line(typed_), may_save(typed_));
    return entries;
  }

  std::vector<std::string> vocabulary(std::string_view before) {
    const std::string text = typed_ + std::string(before);
    const std::vector<sql::StatementText> statements = sql::split_statements(text);
    const bool at_start = statements.empty() || statements.back().terminated;
    std::vector<std::string> words;
    if (!at_start) {
      ctrl_c_pressed = false;
      const bool topics = sql::Lexer(statements.back().text).next().is("PRINT");
      const Result<Json> entities = connection_.execute(
          topics ? "SHOW TOPICS;" : "DESCRIBE STREAMS; DESCRIBE TABLES; SHOW FUNCTIONS;", session_);
      if (entities.ok()) words = entity_names(*entities);
    }
    const std::string keywords = at_start ? fmt::format("{} {}", sql::kStatementWords, kShellCommands)
                                          : std::string(kCompletedKeywords);
    for (std::string_view rest = keywords; !rest.empty();) words.emplace_back(take_until(rest, ' '));
    return words;
  }

  Status run_file(const std::string& path) {
    if (script_depth_ == kScriptDepthMax)
      return Error(ErrorCode::limit_exceeded, "scripts are nested too deeply");
    std::ifstream file(path);
    if (!file) return file_error(path);
    ++script_depth_;
    const Status status = run_lines(file);
    --script_depth_;
    return status.ok() ? status : Error(status.code(), fmt::format("{}: {}", path, status.error().message));
  }

  /// Stops at the first error.
  Status run_lines(std::istream& lines) {
    InputBuffer buffer;
    LineReader reader(*TextDecoder::of());
    while (lines && !stopped()) {
      std::string bytes;
      if (std::getline(lines, bytes) && !lines.eof()) bytes += '\n';
      if (lines.bad()) return Error(ErrorCode::io_error, io::posix_message(errno));
      TRY(reader.read(bytes, !lines, [&buffer](std::string_view line) {
        buffer.add_line(std::string(line));
        return Status();
      }));
      for (auto entry = buffer.next(!lines); entry && !stopped(); entry = buffer.next(!lines))
        TRY(run_entry(*entry));
    }
    return ctrl_c_pressed ? Error(ErrorCode::cancelled, "interrupted") : Status();
  }

  bool stopped() const { return exiting_ || ctrl_c_pressed; }

  // Statements

  Status run_entry(const InputEntry& entry) {
    spool_ << "sql> " << (may_save(entry.text) ? trim(entry.text) : "[hidden]") << std::endl;
    if (entry.is_command) return run_command(entry.text);
    const Status status = run_statement(entry.text);
    return status.ok() ? status : Error(status.code(), entry.locate(status.error().message));
  }

  Status run_statement(const std::string& text) {
    using Kind = sql::ast::StatementKind;
    const auto substitution = session_.properties.find("ksql.variable.substitution.enable");
    const bool substitute =
        substitution == session_.properties.end() || lower_case(substitution->second) != "false";
    const auto statement = sql::parse_statement(text, substitute ? &session_.variables : nullptr);
    if (!statement.ok()) return Error(ErrorCode::invalid_request, statement.error().message);
    if (statement->kind == Kind::query || statement->kind == Kind::print) return run_query(text, *statement);

    TRY_ASSIGN(const Json entities, connection_.execute(text, session_));
    for (const Json& entity : entities)
      TRY(show(output() == Output::json ? serde::dump_json(entity) + '\n' : entity_text(entity, style())));
    const std::string& name = statement->name.text;
    if (statement->kind == Kind::set || statement->kind == Kind::unset)
      std::erase_if(session_.properties,
                    [&](const auto& p) { return sql::property_stem(p.first) == sql::property_stem(name); });
    switch (statement->kind) {
      case Kind::insert_values:
        return note(fmt::format("Inserted 1 row into {}.\n", sql::quote_name(name)));
      case Kind::define:
        session_.variables[name] = statement->value;
        return {};
      case Kind::undefine:
        session_.variables.erase(name);
        return {};
      case Kind::set:
        session_.properties[name] = statement->value;
        return note(fmt::format("Changed the property '{}' for this session. UNSET reverts it.\n", name));
      case Kind::unset:
        return note(fmt::format("The property '{}' has the server's value again.\n", name));
      default:
        return {};
    }
  }

  /// Ctrl-C is a normal end. So is --query-timeout, unless it cuts the result of a pull query.
  Status run_query(const std::string& text, const sql::ast::Statement& statement) {
    const bool prints_topic = statement.kind == sql::ast::StatementKind::print;
    RowPrinter printer(output(), style());
    const auto show_line = [&](std::string_view line) -> Status {
      if (prints_topic && line.starts_with('{')) {  // no line about a record does
        TRY_ASSIGN(const Json failure, serde::parse_json(line));
        return Error(ErrorCode::invalid_request, text_at(failure, "message"));
      }
      if (prints_topic)
        return show(
            fmt::format("{}\n", output() == Output::json ? serde::dump_json(line) : std::string(line)));
      const bool is_first = !printer.has_header();
      TRY_ASSIGN(const std::string rendered, printer.render(line));
      if (is_first && printer.is_from_end() && on_terminal_) TRY(note(kWaitingNote));
      return show(rendered);
    };
    Status shown;
    offer_interrupt(true);
    const Status received = connection_.stream(text, session_, [&](std::string_view line) {
      offer_interrupt(false);
      shown = show_line(line);
      offer_interrupt(true);
      return shown.ok() && !ctrl_c_pressed &&
             (options_.row_limit == 0 || printer.rows() < options_.row_limit);
    });
    offer_interrupt(false);
    TRY(show(printer.finish()));
    TRY(shown);
    if (const int64_t count = printer.skipped(); count > 0)
      warn(
          fmt::format("Skipped {} record{} that could not be processed. The stream KSQL_PROCESSING_LOG has "
                      "the reasons.\n",
                      count, count == 1 ? "" : "s"));
    const bool time_is_over = received.code() == ErrorCode::timed_out && (prints_topic || printer.is_push());
    if (!ctrl_c_pressed && !time_is_over) TRY(received);
    return prints_topic ? note("Topic printing ceased\n") : Status();
  }

  // Commands

  Status run_command(std::string_view text) {
    std::vector<std::string> words;
    for (std::string word = take_argument(text); !word.empty(); word = take_argument(text))
      words.push_back(word);
    // In a form, "_" stands for any argument.
    const auto is = [&](std::string_view form) {
      return std::ranges::all_of(words,
                                 [&](const std::string& word) {
                                   const std::string_view expected = take_until(form, ' ');
                                   return expected == "_" || expected == upper_case(word);
                                 }) &&
             form.empty();
    };
    const std::string& last = words.back();

    if (is("HELP")) return show(kShellHelp);
    if (is("CLEAR")) return print(kClearScreen);
    if (is("HISTORY")) return show_history();
    if (is("VERSION") || is("SERVER")) return show_version();
    if (is("SERVER _")) return change_server(last);
    if (is("RUN SCRIPT _")) return run_file(last);
    if (is("SPOOL _")) return spool_to(last);
    if (is("OUTPUT")) return show(fmt::format("Current output format: {}\n", upper_case(options_.output)));
    if (is("REQUEST PIPELINING"))
      return show(fmt::format("Request pipelining is {}\n", session_.pipelining ? "ON" : "OFF"));

    if (is("EXIT") || is("QUIT")) {
      exiting_ = true;
    } else if (is("OUTPUT JSON") || is("OUTPUT TABULAR")) {
      options_.output = lower_case(last);
    } else if (is("REQUEST PIPELINING ON") || is("REQUEST PIPELINING OFF")) {
      session_.pipelining = upper_case(last) == "ON";
    } else if (is("SET CLI WRAP ON") || is("SET CLI WRAP OFF")) {
      style_.wrap = upper_case(last) == "ON";
    } else if (is("SET CLI COLUMN-WIDTH _") &&
               parse_integer<uint64_t>(last).value_or(SIZE_MAX) <= kColumnWidthMax) {
      style_.column_width = *parse_integer<uint64_t>(last);
    } else {
      return Error(ErrorCode::invalid_argument,
                   fmt::format("wrong arguments for {}; HELP shows its form", upper_case(words[0])));
    }
    return {};
  }

  Status show_history() {
    if (!editor_) return {};
    size_t number = 0;
    for (const std::string& entry : editor_->entries())
      TRY(print(printable_lines(fmt::format("{:>4}  {}\n", ++number, entry))));
    return {};
  }

  Status show_version() {
    TRY(show(fmt::format("Millrace SQL {}\n", kVersion)));
    TRY_ASSIGN(const std::string server, connection_.describe());
    return show(server + '\n');
  }

  Status change_server(const std::string& url) {
    options_.url = url;
    TRY_ASSIGN(connection_, SqlConnection::open(options_, ctrl_c_pressed));
    TRY_ASSIGN(const std::string server, connection_.describe());
    return note(server + '\n');
  }

  Status spool_to(const std::string& path) {
    spool_.close();
    if (upper_case(path) == "OFF") return {};
    spool_.open(path);
    return spool_.is_open() ? Status() : file_error(path);
  }

  // Output

  Output output() const { return options_.output == "json" ? Output::json : Output::text; }

  GridStyle style() const {
    GridStyle current = style_;
    if (winsize size{}; ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) current.line_width = size.ws_col;
    return current;
  }

  /// Records must not be able to send commands to the terminal. JSON for other programs stays unchanged.
  Status show(std::string_view text) {
    const std::string shown =
        output() == Output::json && !on_terminal_ ? std::string(text) : printable_lines(text);
    TRY(print(shown));
    if (!spool_.is_open() || spool_ << shown << std::flush) return {};
    spool_.close();
    return Error(ErrorCode::io_error, "the file of SPOOL cannot be written");
  }

  void warn(const std::string& text) {
    std::fputs(text.c_str(), stderr);
    spool_ << text << std::flush;
  }

  /// For messages that are not part of a result.
  Status note(std::string_view text) { return output() == Output::json ? Status() : show(text); }

  void offer_interrupt(bool visible) const {
    if (on_terminal_)
      (void)print(visible ? "Press CTRL-C to interrupt" : kClearLine);  // show() reports errors
  }

  SqlOptions options_;
  SqlConnection connection_;
  SqlSession session_;
  GridStyle style_;
  std::unique_ptr<LineEditor> editor_;
  std::string typed_;    // the lines since the last first prompt
  std::ofstream spool_;  // ignores writes while it is closed
  const bool on_terminal_ = ::isatty(STDOUT_FILENO) == 1;
  int script_depth_ = 0;
  bool exiting_ = false;
};

}  // namespace

ExitCode run_sql_shell(SqlOptions options) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread
  std::setlocale(LC_CTYPE, "C.UTF-8");  // also in containers, which set no locale
  if (!options.user.empty() && options.password.empty() && ::isatty(STDIN_FILENO) == 1) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): before any thread
    if (const char* password = ::getpass("Password: ")) options.password = password;
  }
  catch_ctrl_c();
  Shell shell(std::move(options));
  const Status status = shell.run();
  shell.report(status);
  return status.ok() ? ExitCode::ok : exit_code_of(status.error());
}

}  // namespace millrace::cli
