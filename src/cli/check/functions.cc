#include "cli/check/functions.h"

#include <algorithm>
#include <set>

#include "base/clock.h"
#include "base/quoting.h"
#include "base/text.h"
#include "script/script_running.h"

namespace cobnut::cli::check {
namespace {

constexpr int64_t kAllLibrariesMsMax = 60'000;

// Finds the names in calls such as redis.call('GET', ...) and server.pcall("GET", ...).
std::set<std::string> commands_named_in(Bytes code) {
  constexpr size_t kNameBytesMax = 64;
  std::set<std::string> names;
  for (const Bytes call : {"redis.call(", "redis.pcall(", "server.call(", "server.pcall("}) {
    for (size_t at = 0; (at = code.find(call, at)) != Bytes::npos; at += call.size()) {
      const Bytes rest = trimmed(code.substr(at + call.size(), kNameBytesMax));
      if (!rest.starts_with('\'') && !rest.starts_with('"')) continue;
      const size_t end = rest.find(rest[0], 1);
      const bool is_whole = end != Bytes::npos && !trimmed(rest.substr(end + 1)).starts_with("..");
      if (is_whole) names.insert(to_upper(rest.substr(1, end - 1)));
    }
  }
  return names;
}

std::string name_of_library(const std::string& code) {
  Result<Library> library = make_library(code);
  return library.ok() ? library->name : "without a name";
}

// Returns whether the library has no obstacle.
bool check_library(const std::string& name, const std::string& code, const CommandTable& table,
                   Section& section) {
  const std::string subject = "The library " + name;
  const Result<Library> loaded = open_library(code, /*is_stored=*/false);
  if (!loaded.ok()) section.obstacle(subject + " does not load: " + loaded.error());
  std::vector<std::string> missing;
  for (const std::string& command : commands_named_in(code)) {
    if (table.find(command) == nullptr) missing.push_back(command);
  }
  if (!missing.empty())
    section.obstacle(subject + " calls " + listed(missing) + ", which Cobnut lacks.");
  if (code.find("newproxy") != std::string::npos)
    section.note(subject + " mentions newproxy, which Cobnut lacks.");
  if (code.find(".set_repl") != std::string::npos)
    section.note(subject + " mentions set_repl, which has no effect: every write is replicated.");
  return loaded.ok() && missing.empty();
}

}  // namespace

Status check_functions(Source& source, const CommandTable& commands, Report& report) {
  Section& section = report.section("Commands");
  std::set<std::pair<std::string, std::string>> libraries;  // their names and code
  bool is_fine = true;
  for (const std::string& code : source.dump_libraries)
    libraries.emplace(name_of_library(code), code);
  for (Node& node : source.masters) {
    if (node.is_before("7.0.0")) continue;  // It has no functions.
    Result<Answer> list = node.ask({"FUNCTION", "LIST", "WITHCODE"});
    RETURN_IF_ERROR(list);
    if (list->is_error()) section.refused("Functions", "FUNCTION LIST", *list);
    is_fine &= !list->is_error();
    for (const Answer& library : list->elements)
      libraries.emplace(library.field("library_name"), library.field("library_code"));
  }
  const int64_t until_ms = monotonic_clock_ms() + kAllLibrariesMsMax;
  for (const auto& [name, code] : libraries) {
    if (monotonic_clock_ms() >= until_ms) {
      section.not_checked("The libraries from " + name + " on: the others took a minute to load.");
      return Ok{};
    }
    is_fine &= check_library(name, code, commands, section);
  }
  if (is_fine && !libraries.empty()) section.fine("Cobnut loads each library of functions.");
  return Ok{};
}

}  // namespace cobnut::cli::check
