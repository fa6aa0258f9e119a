// No text may crash the readers, and what they take must survive a rewrite.
#include <string>

#include "base/assert.h"
#include "config/config_file.h"
#include "config/option_table.h"
#include "config/rewrite.h"

using namespace cobnut;

// Random bytes never name an option: most of them stand for a piece of a line.
static std::string spelled(const uint8_t* data, size_t size) {
  constexpr const char* kPieces[] = {"port 7\n",
                                     "port = 8\n",
                                     "timeout \"9\"\n",
                                     "hz 9\n",
                                     "save ''\n",
                                     "# c\n",
                                     "\n",
                                     "maxclients ",
                                     "77\n",
                                     "requirepass ",
                                     "user a ",
                                     "[user]\n",
                                     "b = \"on\"\n",
                                     "\"\\x41\"",
                                     "'",
                                     "bind ::1",
                                     "\t",
                                     "client-output-buffer-limit normal 1 2 3\n",
                                     "[network]\n",
                                     "log = {}\n",
                                     "network.port = 1\n",
                                     "timeout = 1s",
                                     "\u201cx\u201d",
                                     "\r"};
  constexpr size_t kCount = sizeof kPieces / sizeof kPieces[0];
  std::string text;
  for (size_t i = 0; i < size; i++) {
    if (data[i] % 32 < kCount)
      text += kPieces[data[i] % 32];
    else
      text += static_cast<char>(data[i]);
  }
  return text;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string text = spelled(data, size);
  if (text.find("include") != std::string::npos) return 0;  // reads files
  const bool toml = size % 4 == 0;
  if (toml) text.insert(0, size % 8 == 0 ? "[network]\n" : "[memory]\n");
  ConfigReading reading;
  read_config_text(text, "fuzz", reading);
  reading.finish();
  if (!reading.problems.empty()) return 0;
  Result<std::string> same = rewritten_config(text, {"fuzz", ""}, reading.options);
  ASSERT(same.ok());
  reading.options.timeout = 77;
  Result<std::string> changed = rewritten_config(text, {"fuzz", ""}, reading.options);
  ASSERT(changed.ok());
  ConfigReading again;
  read_config_text(*changed, "fuzz", again);
  for (const Option& option : option_table())
    ASSERT(option_text(again.options, option) == option_text(reading.options, option));
  // It may be refused, as for two lines of one user, but not end the process.
  const WantedUsers users{{{"a", {"on ~\"x"}}, {"c.d", {"off"}}},
                          [](const std::vector<std::string>& words) { return join(words, " "); }};
  static_cast<void>(rewritten_config(text, {"fuzz", ""}, reading.options, &users));
  return 0;
}
