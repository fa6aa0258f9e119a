// The report as text for a terminal.
#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "cli/check/report.h"

namespace cobnut::cli::check {
namespace {

constexpr size_t kColumnsMax = 100;
constexpr size_t kFindingBytesMax = 1000, kCellBytesMax = 40;
constexpr size_t kFindingsMax = 8;  // for each kind in each section
constexpr size_t kRowsMax = 10, kLinesMax = 12;
constexpr Bytes kLabels[] = {"  OBSTACLE     ", "  not checked  ", "  note         ",
                             "  fine         "};

std::string wrapped(Bytes label, Bytes text) {
  const size_t room = kColumnsMax - label.size();
  std::string lines(label);
  while (text.size() > room) {
    size_t end = text.rfind(' ', room);
    if (end == Bytes::npos) end = text.find(' ');
    if (end == Bytes::npos) break;
    lines.append(text.substr(0, end)).append("\n").append(label.size(), ' ');
    text.remove_prefix(end + 1);
  }
  return lines.append(text) + "\n";
}

std::string rest_of(size_t count, size_t shown) {
  if (count <= shown) return "";
  return formatted("  ... and {} more, which --json has\n", static_cast<int64_t>(count - shown));
}

std::string text_of_findings(const Section& section, Kind kind, size_t shown) {
  std::string text;
  size_t count = 0;
  for (const Finding& finding : section.findings) {
    if (finding.kind != kind || count++ >= shown) continue;
    text += wrapped(kLabels[static_cast<size_t>(kind)], printable(finding.text, kFindingBytesMax));
  }
  return text + rest_of(count, shown);
}

// A column stands to the right if it has a number.
std::string text_of_table(const Table& table) {
  if (table.rows.empty()) return "";
  std::vector<std::string> lines(1 + std::min(table.rows.size(), kRowsMax), "  ");
  for (size_t column = 0; column < table.columns.size(); column++) {
    std::vector<std::string> cells = {table.columns[column]};
    bool has_number = false;
    for (size_t row = 0; row + 1 < lines.size(); row++) {
      const Cell& cell = table.rows[row].at(column);
      cells.push_back(printable(cell.text, kCellBytesMax));
      has_number |= cell.number.has_value();
    }
    const size_t width = std::ranges::max(cells, {}, &std::string::size).size();
    for (size_t row = 0; row < lines.size(); row++) {
      const std::string padding(width - cells[row].size(), ' ');
      lines[row] += "  " + (has_number ? padding + cells[row] : cells[row] + padding);
    }
  }
  std::string text;
  for (const std::string& line : lines)
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  return text + rest_of(table.rows.size(), kRowsMax);
}

std::string text_of_section(const Section& section) {
  std::string text;
  for (const Kind kind : {Kind::kObstacle, Kind::kNotChecked, Kind::kNote, Kind::kFine})
    text += text_of_findings(section, kind, kFindingsMax);
  for (const Table& table : section.tables) text += text_of_table(table);
  for (size_t i = 0; i < std::min(section.lines.size(), kLinesMax); i++)
    text += "    " + printable(section.lines[i]) + "\n";
  text += rest_of(section.lines.size(), kLinesMax);
  return text.empty() ? "" : section.title + "\n" + text;
}

std::string verdict(int64_t obstacles, int64_t unchecked) {
  std::string text = obstacles == 0   ? "The check has found no obstacle"
                     : obstacles == 1 ? "1 obstacle stands in the way"
                                      : to_text(obstacles) + " obstacles stand in the way";
  if (unchecked > 0) {
    text += formatted("{}{}{} not checked", obstacles == 0 ? ", but " : ", and ", unchecked,
                      unchecked == 1 ? " thing was" : " things were");
  }
  return text + ".\n";
}

}  // namespace

std::string Report::text() const {
  std::string text;
  for (const Section& section : sections_) text += text_of_section(section);
  return text + "\n" + verdict(count(Kind::kObstacle), count(Kind::kNotChecked));
}

std::string Report::warnings() const {
  std::string text;
  for (const Section& section : sections_) {
    for (const Kind kind : {Kind::kObstacle, Kind::kNotChecked, Kind::kNote})
      text += text_of_findings(section, kind, SIZE_MAX);
  }
  return text;
}

}  // namespace cobnut::cli::check
