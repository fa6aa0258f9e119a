// Report holds what the check has found, and renders it as text or as JSON. Callers pass any bytes:
// the rendering escapes them, so that no name from a server can act on a terminal or a parser.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/link.h"

namespace cobnut::cli::check {

// The text shows findings in this order.
enum class Kind : uint8_t {
  kObstacle,    // It stands in the way of the move, and makes the exit status 1.
  kNotChecked,  // The check could not look.
  kNote,        // The operator should know it.
  kFine,
};

struct Finding {
  Kind kind;
  std::string text;  // whole sentences
};

// The text shows `text`, and JSON has `number` if there is one.
struct Cell {
  Cell(std::string words) : text(std::move(words)) {}
  Cell(const char* words) : text(words) {}
  static Cell count(int64_t number);  // 1,234
  static Cell bytes(int64_t number);  // 1.2 MB

  std::string text;
  std::optional<int64_t> number;
};

struct Table {
  const char* name;                  // for JSON
  std::vector<const char*> columns;  // In JSON, a row is an object with these members.
  std::vector<std::vector<Cell>> rows = {};
};

struct Section {
  void obstacle(std::string text) { add(Kind::kObstacle, std::move(text)); }
  void note(std::string text) { add(Kind::kNote, std::move(text)); }
  void fine(std::string text) { add(Kind::kFine, std::move(text)); }
  void not_checked(std::string text) { add(Kind::kNotChecked, std::move(text)); }
  // Adds "`what`: the server refuses `command` (the error).", as not checked.
  void refused(const std::string& what, const std::string& command, const Answer& error);
  void add(Kind kind, std::string text);  // It drops a finding that the section already has.
  // Adds a line that redis-cli reads from its standard input as exactly these words.
  void command(const Words& words);

  std::string script() const;  // Returns the lines.

  std::string title;
  std::vector<Finding> findings = {};
  std::vector<Table> tables = {};
  std::vector<std::string> lines = {};  // commands, or the lines of a configuration file
};

class Report {
 public:
  Section& section(const std::string& title);  // The first call adds it. References stay valid.
  int64_t count(Kind kind) const;

  // Aims at one screen: it shortens long lists of notes, rows and lines, and says so.
  std::string text() const;
  std::string json() const;
  std::string warnings() const;  // Returns only the findings that are not fine, as text.

 private:
  std::deque<Section> sections_;
};

// Returns "a, b and c". A long list ends with the number of the others.
std::string listed(const std::vector<std::string>& names);
std::string counted(int64_t number, const std::string& noun);  // "1 call", "1,200 calls"

// Returns the word as it is, or in double quotes. redis-cli and configuration files read it back,
// and a shell expands nothing in it.
std::string quoted_word(Bytes word);

}  // namespace cobnut::cli::check
