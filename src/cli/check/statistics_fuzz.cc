// No reply of a server may crash the check, reach a terminal as a control character, or change the
// words of a printed command.
#include <algorithm>
#include <string>

#include "base/assert.h"
#include "base/quoting.h"
#include "cli/check/report.h"
#include "cli/check/statistics.h"

using namespace cobnut;

// Random bytes never spell a field, so some of them stand for a piece of a line.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr const char* kPieces[] = {"\ncmdstat_", ":calls=",    ",failed_calls=",      " cmd=",
                                     " flags=",    " lib-name=", "9223372036854775807", "-1"};
  std::string text;
  for (size_t i = 0; i < size; i++) {
    const size_t piece = data[i] % (2 * std::size(kPieces) + 1);
    text +=
        piece < std::size(kPieces) ? kPieces[piece] : std::string(1, static_cast<char>(data[i]));
  }
  cli::check::Statistics statistics;
  for (int node = 0; node < 2; node++) statistics.add_commandstats(text);
  statistics.add_clients(text);
  for (const auto& [name, calls] : statistics.commands) ASSERT(calls.all >= 0 && calls.failed >= 0);

  cli::check::Report report;
  cli::check::Section& section = report.section("Any");
  section.note(text);
  section.tables.push_back({"names", {"name"}, {{text}}});
  const cli::Words words = {"ECHO", text};
  section.command(words);
  ASSERT(split_quoted(section.script()) == words);
  const auto is_control = [](char c) { return c != '\n' && static_cast<uint8_t>(c) < ' '; };
  ASSERT(std::ranges::none_of(report.text() + report.json(), is_control));
  return 0;
}
