#include "cli/sql/line_editor.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <histedit.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <set>

#include "base/strings/text.h"
#include "cli/output/terminal.h"
#include "io/shared_library.h"

namespace millrace::cli {
namespace {

constexpr int kHistoryEntriesMax = 1000;
constexpr size_t kCompletionsShownMax = 100;

struct Libedit {
  io::SharedLibrary library{"libedit.so.2", "libedit2"};
  MILLRACE_IMPORT(el_, init);
  MILLRACE_IMPORT(el_, end);
  MILLRACE_IMPORT(el_, set);
  MILLRACE_IMPORT(el_, get);
  MILLRACE_IMPORT(el_, source);
  MILLRACE_IMPORT(el_, gets);
  MILLRACE_IMPORT(el_, line);
  MILLRACE_IMPORT(el_, insertstr);
  MILLRACE_IMPORT(el_, deletestr);
  MILLRACE_IMPORT(, history);
  MILLRACE_IMPORT(, history_init);
  MILLRACE_IMPORT(, history_end);
};

const Libedit& libedit() {
  static const Libedit loaded;
  return loaded;
}

class LibeditEditor final : public LineEditor {
 public:
  LibeditEditor(std::string history_file, Vocabulary vocabulary)
      : file_(std::move(history_file)), vocabulary_(std::move(vocabulary)) {
    const auto set = libedit().set;
    set(editor_, EL_CLIENTDATA, this);
    set(editor_, EL_EDITOR, "emacs");
    set(editor_, EL_SIGNAL, 1);
    set(editor_, EL_HIST, libedit().history, history_);
    set(editor_, EL_PROMPT, +[](EditLine* editor) { return of(editor).prompt_.data(); });
    set(
        editor_, EL_ADDFN, "sql-complete", "Complete a word",
        +[](EditLine* editor, int) { return of(editor).complete(); });
    set(
        editor_, EL_ADDFN, "sql-cancel", "Discard the input",
        +[](EditLine* editor, int) { return of(editor).cancel(); });
    set(editor_, EL_BIND, "^C", "sql-cancel", nullptr);
    set(editor_, EL_BIND, "^I", "sql-complete", nullptr);
    set(editor_, EL_BIND, "^R", "em-inc-search-prev", nullptr);
    set(editor_, EL_BIND, "^W", "ed-delete-prev-word", nullptr);
    set(editor_, EL_BIND, "\\e[3~", "ed-delete-next-char", nullptr);
    libedit().source(editor_, nullptr);  // ~/.editrc
    load_history();
  }

  ~LibeditEditor() override {
    libedit().end(editor_);
    libedit().history_end(history_);
  }

  Result<std::string> read(std::string_view prompt) override {
    prompt_ = prompt;
    cancelled_ = false;
    // libedit would leave the terminal's own line editing on until after the prompt, which loses fast keys.
    libedit().set(editor_, EL_PREP_TERM, 1);
    // Ctrl-C is a key while a line is edited: a signal between two reads would be lost, and one in a search of the
    // history would end the input. libedit's own `setty intr=` does not last. It restores the terminal after the line.
    if (termios mode{}; ::tcgetattr(STDIN_FILENO, &mode) == 0) {
      mode.c_cc[VINTR] = _POSIX_VDISABLE;
      ::tcsetattr(STDIN_FILENO, TCSANOW, &mode);
    }
    int count = 0;
    const char* line = libedit().gets(editor_, &count);
    if (cancelled_ || (count < 0 && errno == EINTR)) return ErrorCode::cancelled;
    if (line == nullptr) return ErrorCode::closed;
    std::string text = line;
    if (text.ends_with('\n')) text.pop_back();
    return text;
  }

  void remember(const std::string& entry, bool save) override {
    HistEvent event;
    const bool added = libedit().history(history_, &event, H_ENTER, entry.c_str()) > 0;
    if (added && save && !entry.contains('\n')) write_history(entry + '\n', O_APPEND);
  }

  std::vector<std::string> entries() const override {
    std::vector<std::string> all;
    HistEvent event;
    for (int step = H_LAST; libedit().history(history_, &event, step) == 0; step = H_PREV)
      all.emplace_back(event.str);
    return all;
  }

 private:
  static LibeditEditor& of(EditLine* editor) {
    void* self = nullptr;
    libedit().get(editor, EL_CLIENTDATA, &self);
    return *static_cast<LibeditEditor*>(self);
  }

  // Shells append to the file, so that several can share it. It is shortened when one starts.
  void load_history() {
    HistEvent event;
    libedit().history(history_, &event, H_SETSIZE, kHistoryEntriesMax);
    libedit().history(history_, &event, H_SETUNIQUE, 1);
    std::ifstream file(file_);
    int count = 0;
    for (std::string entry; std::getline(file, entry); ++count) remember(entry, false);
    if (count <= 2 * kHistoryEntriesMax) return;
    std::string kept;
    for (const std::string& entry : entries()) kept.append(entry).append("\n");
    write_history(kept, O_TRUNC);
  }

  // The shell also works if the file cannot be written.
  void write_history(const std::string& text, int mode) {
    const int descriptor = ::open(file_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | mode, 0600);
    if (descriptor < 0) return;
    if (::write(descriptor, text.data(), text.size()) < 0) file_.clear();
    ::close(descriptor);
  }

  unsigned char cancel() {
    cancelled_ = true;
    return CC_EOF;
  }

  unsigned char complete() {
    const LineInfo* line = libedit().line(editor_);
    const std::string typed(line->buffer, line->cursor);
    const size_t start = upper_case(typed).find_last_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") + 1;
    const std::string prefix = upper_case(typed).substr(start);
    pollfd input{STDIN_FILENO, POLLIN, 0};
    if (prefix.empty() || ::poll(&input, 1, 0) > 0) return replace(0, "\t");  // indentation, or pasted text

    std::set<std::string> matches;
    for (const std::string& word : vocabulary_(typed.substr(0, start))) {
      if (upper_case(word).starts_with(prefix)) matches.insert(word);
    }
    if (matches.empty()) return CC_ERROR;
    const std::string& first = *matches.begin();
    const std::string common(first.begin(), std::ranges::mismatch(first, *matches.rbegin()).in1);
    if (matches.size() == 1 || common.size() > prefix.size()) return replace(prefix.size(), common);
    std::string list = matches.size() > kCompletionsShownMax ? fmt::format("{} names", matches.size()) : "";
    if (list.empty()) {
      for (const std::string& word : matches) list.append(word).append("  ");
    }
    std::puts(printable_lines(fmt::format("\n{}", list)).c_str());
    libedit().set(editor_, EL_REFRESH);
    return CC_NORM;
  }

  unsigned char replace(size_t characters, const std::string& text) {
    libedit().deletestr(editor_, static_cast<int>(characters));
    libedit().insertstr(editor_, text.c_str());
    return CC_REFRESH;
  }

  EditLine* const editor_ = libedit().init("millrace", stdin, stdout, stderr);
  ::History* const history_ = libedit().history_init();
  std::string file_;
  Vocabulary vocabulary_;
  std::string prompt_;
  bool cancelled_ = false;
};

}  // namespace

Result<std::unique_ptr<LineEditor>> LineEditor::open(std::string history_file, Vocabulary vocabulary) {
  TRY(libedit().library.status());
  return {std::make_unique<LibeditEditor>(std::move(history_file), std::move(vocabulary))};
}

}  // namespace millrace::cli
