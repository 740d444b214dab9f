#include "tools/shell/line_editor.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cwchar>
#include <filesystem>
#include <system_error>

#include "tools/input/interrupt.h"
#include "tools/shell/completion.h"

namespace ashlar::tools {

namespace {

constexpr int kHistoryLines = 10'000;
constexpr std::string_view kPromptWithinCommand = "...> ";
// A signal that comes just before the terminal is waited for, or to another thread, is seen then.
constexpr int kSignalCheckMs = 500;

// $XDG_STATE_HOME/ashlar/history, or ~/.ashlar_history; empty if neither is known.
std::string history_path() {
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state != '\0') {
    const auto folder = std::filesystem::path(state) / "ashlar";
    std::error_code ignored;
    std::filesystem::create_directories(folder, ignored);
    return folder / "history";
  }
  const char* home = std::getenv("HOME");
  if (home == nullptr) return {};
  return std::filesystem::path(home) / ".ashlar_history";
}

// In the form that H_LOAD reads; the lines that other shells add meanwhile stay.
void append_to_history(const std::string& path, const std::string& line) {
  std::FILE* file = std::fopen(path.c_str(), "ae");
  if (file == nullptr) return;
  ::History* only = history_init();
  HistEvent event;
  history(only, &event, H_SETSIZE, 1);
  history(only, &event, H_ENTER, line.c_str());
  history(only, &event, H_SAVE_FP, file);
  history_end(only);
  std::fclose(file);
}

// Whether the terminal has another size now, or had another program in front (Control-Z).
volatile std::sig_atomic_t terminal_changed = 0;

void remember_change(int) {
  terminal_changed = 1;
}

void watch_terminal() {
  struct sigaction action = {};
  action.sa_handler = remember_change;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  sigaction(SIGWINCH, &action, nullptr);
  sigaction(SIGCONT, &action, nullptr);
}

}  // namespace

LineEditor::LineEditor(Session& session)
    : session_(session),
      editor_(el_init("ashlar", stdin, stdout, stderr)),
      history_(history_init()),
      history_path_(history_path()) {
  el_set(editor_, EL_CLIENTDATA, this);
  el_set(editor_, EL_PROMPT, &LineEditor::prompt);
  el_set(editor_, EL_EDITOR, "emacs");
  // el_set() would leak its wide copies of the two strings.
  el_wset(editor_, EL_ADDFN, L"complete", L"complete the word", &LineEditor::on_tab);
  el_set(editor_, EL_BIND, "\t", "complete", nullptr);
  el_set(editor_, EL_BIND, "^R", "em-inc-search-prev", nullptr);
  el_source(editor_, nullptr);
  // Its own way with signals (EL_SIGNAL) sends each of them on to the whole process group.
  el_set(editor_, EL_GETCFN, &LineEditor::read_character);
  watch_terminal();
  HistEvent event;
  history(history_, &event, H_SETSIZE, kHistoryLines);
  history(history_, &event, H_SETUNIQUE, 1);
  el_set(editor_, EL_HIST, history, history_);
  const int loaded = history(history_, &event, H_LOAD, history_path_.c_str());
  if (loaded > 2 * kHistoryLines) history(history_, &event, H_SAVE, history_path_.c_str());
}

LineEditor::~LineEditor() {
  el_end(editor_);
  history_end(history_);
}

LineEditor::Input LineEditor::read(std::string_view begun, std::string* line) {
  line->clear();
  begun_ = begun;
  prompt_ = begun.empty() ? session_.prompt() : kPromptWithinCommand;
  // What ended the last command must not end this line too.
  forget_interrupt();
  int length = 0;
  const char* typed = el_gets(editor_, &length);
  if (interrupted() && !terminated()) {
    el_reset(editor_);
    fmt::print("^C\n");
    return Input::kInterrupt;
  }
  if (typed == nullptr || length <= 0 || terminated()) {
    fmt::print("\n");
    return Input::kEnd;
  }
  line->assign(typed, static_cast<std::size_t>(length));
  return Input::kLine;
}

void LineEditor::remember(const std::string& command) {
  HistEvent event;
  const bool repeated = history(history_, &event, H_ENTER, command.c_str()) == 0;
  if (!repeated) append_to_history(history_path_, command);
}

LineEditor* LineEditor::of(EditLine* editor) {
  void* self = nullptr;
  el_get(editor, EL_CLIENTDATA, &self);
  return static_cast<LineEditor*>(self);
}

char* LineEditor::prompt(EditLine* editor) {
  return of(editor)->prompt_.data();
}

unsigned char LineEditor::on_tab(EditLine* editor, int) {
  const LineEditor* self = of(editor);
  const LineInfo* info = el_line(editor);
  const std::string before = self->begun_ + std::string(info->buffer, info->cursor);
  const Completion completion = complete(before, self->session_);
  if (!completion.insert.empty()) {
    return el_insertstr(editor, completion.insert.c_str()) == 0 ? CC_REFRESH : CC_ERROR;
  }
  if (completion.choices.empty()) return CC_ERROR;
  fmt::print("\n");
  for (const std::string& choice : completion.choices) fmt::print("{}\n", choice);
  std::fflush(stdout);
  return CC_REDISPLAY;
}

// What the editor calls for each character: 1, or 0 at the end of the input, or -1.
int LineEditor::read_character(EditLine* editor, wchar_t* character) {
  std::mbstate_t state{};
  pollfd terminal{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  while (!interrupted()) {
    if (terminal_changed != 0) {
      terminal_changed = 0;
      of(editor)->draw_anew();
    }
    if (poll(&terminal, 1, kSignalCheckMs) <= 0) continue;
    char byte = 0;
    const ssize_t got = ::read(STDIN_FILENO, &byte, 1);
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return static_cast<int>(got);
    const std::size_t length = std::mbrtowc(character, &byte, 1, &state);
    if (length <= 1) return 1;
    if (length == static_cast<std::size_t>(-1)) state = {};  // no character: left out
  }
  return -1;
}

void LineEditor::draw_anew() {
  // Whoever had the terminal meanwhile may have left it in another mode.
  el_set(editor_, EL_PREP_TERM, 0);
  el_set(editor_, EL_PREP_TERM, 1);
  el_resize(editor_);
  fmt::print("\r\x1b[J");
  std::fflush(stdout);
  el_set(editor_, EL_REFRESH);
}

}  // namespace ashlar::tools
