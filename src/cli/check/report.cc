#include "cli/check/report.h"

#include <algorithm>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "config/option_checks.h"
#include "http/json.h"

namespace cobnut::cli::check {
namespace {

using http::Json;

constexpr size_t kJsonTextMax = size_t{64} << 20;  // A command must not be cut.

Json json_text(const std::string& text) { return Json::long_text(text, kJsonTextMax); }

Json json_of_finding(const Finding& finding) {
  constexpr const char* kNames[] = {"obstacle", "not checked", "note", "fine"};
  return Json::object(
      {{"kind", kNames[static_cast<size_t>(finding.kind)]}, {"text", json_text(finding.text)}});
}

Json json_of_table(const Table& table) {
  return Json::array(table.rows, [&](const std::vector<Cell>& row) {
    Json::Members members;
    for (const Cell& cell : row) {
      members.emplace_back(table.columns.at(members.size()),
                           cell.number ? Json(*cell.number) : json_text(cell.text));
    }
    return Json::object(members);
  });
}

Json json_of_section(const Section& section) {
  Json::Members tables;
  for (const Table& table : section.tables) tables.emplace_back(table.name, json_of_table(table));
  return Json::object({{"title", section.title},
                       {"findings", Json::array(section.findings, json_of_finding)},
                       {"tables", Json::object(tables)},
                       {"lines", Json::array(section.lines, json_text)}});
}

}  // namespace

Cell Cell::count(int64_t number) {
  Cell cell(to_text(number));
  const int64_t first_digit = number < 0 ? 1 : 0;
  for (int64_t at = std::ssize(cell.text) - 3; at > first_digit; at -= 3)
    cell.text.insert(static_cast<size_t>(at), ",");
  cell.number = number;
  return cell;
}

Cell Cell::bytes(int64_t number) {
  constexpr const char* kUnits[] = {"B", "KB", "MB", "GB", "TB"};
  auto amount = static_cast<double>(number);
  size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < std::size(kUnits); unit++) amount /= 1024;
  Cell cell(formatted("{:.{}f} {}", amount, unit == 0 ? 0 : 1, kUnits[unit]));
  cell.number = number;
  return cell;
}

void Section::refused(const std::string& what, const std::string& command, const Answer& error) {
  constexpr size_t kErrorBytesMax = 80;
  const std::string cause =
      error.is_error("NOPERM") ? "no permission" : printable(error.text, kErrorBytesMax);
  not_checked(what + ": the server refuses " + command + " (" + cause + ").");
}

void Section::add(Kind kind, std::string text) {
  if (std::ranges::count(findings, text, &Finding::text) == 0)
    findings.push_back({kind, std::move(text)});
}

void Section::command(const Words& words) { lines.push_back(join(words, " ", quoted_word)); }

std::string Section::script() const {
  std::string text;
  for (const std::string& line : lines) text += printable(line) + "\n";
  return text;
}

Section& Report::section(const std::string& title) {
  const auto found = std::ranges::find(sections_, title, &Section::title);
  return found != sections_.end() ? *found : sections_.emplace_back(Section{title});
}

int64_t Report::count(Kind kind) const {
  int64_t sum = 0;
  for (const Section& section : sections_)
    sum += std::ranges::count(section.findings, kind, &Finding::kind);
  return sum;
}

std::string Report::json() const {
  const Json all = Json::object({{"obstacles", count(Kind::kObstacle)},
                                 {"not_checked", count(Kind::kNotChecked)},
                                 {"sections", Json::array(sections_, json_of_section)}});
  return all.text() + "\n";
}

std::string listed(const std::vector<std::string>& names) {
  constexpr size_t kNamesMax = 12, kNameBytesMax = 64;
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), kNamesMax); i++) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += printable(names[i], kNameBytesMax);
  }
  if (names.size() <= kNamesMax) return text;
  return formatted("{} and {} more", text, static_cast<int64_t>(names.size() - kNamesMax));
}

std::string counted(int64_t number, const std::string& noun) {
  return Cell::count(number).text + " " + noun + (number == 1 ? "" : "s");
}

std::string quoted_word(Bytes word) {
  if (!word.empty() && is_alphanumeric_with("_-.:,/+=@%", word)) return std::string(word);
  std::string text = "\"";
  for (size_t i = 0; i < word.size(); i++) {
    const char c = word[i];
    const auto byte = static_cast<uint8_t>(c);
    const bool is_json_root = word == "$" || word.substr(i).starts_with("$.");
    const bool is_inert =
        is_alphanumeric_with(" #%&'()*+,-./:;<=>?@[]^_{|}~", {&c, 1}) || is_json_root;
    text += is_inert ? std::string(1, c) : "\\x" + hex_digits({&byte, 1});
  }
  return text + '"';
}

}  // namespace cobnut::cli::check
