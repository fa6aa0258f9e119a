// No text may crash the readers, and what they take must survive a rewrite.
#include <algorithm>
#include <string>

#include "base/assert.h"
#include "base/text.h"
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
                                     "\r",
                                     "map a* ttl 5m\n",
                                     "map \"b c*\" ",
                                     "max-size 9 ",
                                     "[map.\"a*\"]\n",
                                     "[map]\n",
                                     "ttl = 7\n",
                                     "'b c*'.ttl = 1\n",
                                     "'d*' = {ttl = 2}\n",
                                     "map = {'a*' = {}}\n",
                                     "map.'a*'.max-idle = 3\n"};
  constexpr size_t kCount = sizeof kPieces / sizeof kPieces[0];
  std::string text;
  for (size_t i = 0; i < size; i++) {
    if (data[i] % 42 < kCount)
      text += kPieces[data[i] % 42];
    else
      text += static_cast<char>(data[i]);
  }
  return text;
}

// Changes one field and adds another, deletes a map if asked, and adds one.
static void change_maps(std::vector<MapDefinition>& maps, bool deletes) {
  for (MapDefinition& map : maps) {
    map.ttl_ms = 77;
    map.persistence = false;
  }
  if (!maps.empty() && (deletes || maps.size() == kMapsMax)) maps.erase(maps.begin());
  if (std::ranges::count(maps, "new*", &MapDefinition::name) == 0) maps.push_back({.name = "new*"});
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string text = spelled(data, size);
  if (text.find("include") != std::string::npos) return 0;  // reads files
  const bool toml = size % 4 == 0;
  constexpr const char* kTables[] = {"", "[network]\n", "[memory]\n", "[map]\n"};
  if (toml) text.insert(0, kTables[size / 4 % 4]);
  const std::string path = toml ? "fuzz.toml" : "fuzz";
  ConfigLoader loader;
  read_config_text(text, path, loader);
  loader.finish();
  if (!loader.problems.empty()) return 0;
  Result<std::string> same = rewritten_config(text, {path, ""}, loader.options);
  ASSERT(same.ok());
  loader.options.timeout = 77;
  change_maps(loader.options.maps, size % 3 == 0);
  Result<std::string> changed = rewritten_config(text, {path, ""}, loader.options);
  ASSERT(changed.ok());
  ConfigLoader again;
  read_config_text(*changed, path, again);
  again.options = again.options_with_defaults();
  for (const Option& option : option_table())
    ASSERT(option_text(again.options, option) == option_text(loader.options, option));
  ASSERT(std::ranges::is_permutation(again.options.maps, loader.options.maps));
  // It may be refused, as for two lines of one user, but not end the process.
  const WantedUsers users{{{"a", {"on ~\"x"}}, {"c.d", {"off"}}},
                          [](const std::vector<std::string>& words) { return join(words, " "); }};
  static_cast<void>(rewritten_config(text, {path, ""}, loader.options, &users));
  return 0;
}
