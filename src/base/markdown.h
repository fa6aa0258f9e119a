// Tables in Markdown, for the generated parts of the manual. Pure.
#pragma once

#include <initializer_list>
#include <string>

#include "base/bytes.h"

namespace cobnut {

inline std::string markdown_code(Bytes text) { return "`" + std::string(text) + "`"; }

// A cell may have code spans and links. What would end it, or begin a tag or emphasis, is escaped.
inline std::string markdown_row(std::initializer_list<Bytes> cells) {
  std::string row = "|";
  for (const Bytes cell : cells) {
    row += ' ';
    bool in_code = false;
    for (size_t i = 0; i < cell.size(); i++) {
      const char c = cell[i];
      if (c == '`') in_code = !in_code;
      const bool is_markup = c == '<' || c == '*' || cell.substr(i).starts_with("__") ||
                             cell.substr(0, i + 1).ends_with("__");
      if (c == '|' || (is_markup && !in_code)) row += '\\';
      row += c;
    }
    row += " |";
  }
  return row + "\n";
}

// Begins a section that is one table.
inline std::string markdown_table_head(Bytes title, std::initializer_list<Bytes> columns) {
  std::string text = "\n## " + std::string(title) + "\n\n" + markdown_row(columns);
  for (size_t i = 0; i < columns.size(); i++) text += "|---";
  return text + "|\n";
}

}  // namespace cobnut
