// The line in which a person types a command: editing, completion, and what was typed before.
#pragma once

#include <histedit.h>

#include <string>
#include <string_view>

#include "tools/commands/session.h"

namespace ashlar::tools {

// Libedit on the terminal. Threads: one.
class LineEditor {
 public:
  // The session must outlive it.
  explicit LineEditor(Session& session);
  ~LineEditor();
  LineEditor(const LineEditor&) = delete;
  LineEditor& operator=(const LineEditor&) = delete;

  enum class Input : unsigned char { kLine, kInterrupt, kEnd };

  // Reads a line, with its end; `begun` is what earlier lines have of the same command. kInterrupt
  // for Control-C, kEnd at the end of the input and after SIGTERM.
  Input read(std::string_view begun, std::string* line);
  // Keeps a command for the arrow keys, here and in the shells that are opened from now on.
  void remember(const std::string& command);

 private:
  static LineEditor* of(EditLine* editor);
  static char* prompt(EditLine* editor);
  static unsigned char on_tab(EditLine* editor, int key);
  static int read_character(EditLine* editor, wchar_t* character);
  void draw_anew();

  Session& session_;
  EditLine* editor_;
  ::History* history_;
  std::string history_path_;
  std::string begun_;
  std::string prompt_;
};

}  // namespace ashlar::tools
