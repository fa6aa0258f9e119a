#include "config/map_lines.h"

#include <algorithm>

#include "base/quoting.h"
#include "base/text.h"
#include "config/map_fields.h"

namespace cobnut {
namespace {

// The first argument of --map may hold several words. False: its quotes do not balance.
bool split_first_argument(std::vector<std::string>& words) {
  if (words.empty() || check_map_name(words[0]).ok()) return true;
  std::optional<std::vector<std::string>> split = split_quoted(words[0]);
  if (!split) return false;
  split->insert(split->end(), words.begin() + 1, words.end());
  words = std::move(*split);
  return true;
}

}  // namespace

void read_map_words(std::vector<std::string> words, Setting written, ConfigReading& reading) {
  const auto fail = [&](Bytes why) { reading.problems.push_back(written.message(why)); };
  if (written.syntax == Setting::Syntax::kFlag && !split_first_argument(words))
    return fail("the quotes do not balance");
  if (words.empty()) return fail("takes a name such as session:*, and then fields with values");
  const std::string& name = words[0];
  written = map_setting(written.syntax, written.place, name);
  if (!reading.define_map(name, written)) return;
  for (size_t i = 1; i < words.size(); i += 2) {
    if (words[i].starts_with('#')) return fail("a comment needs a line of its own");
    const MapField* const field = find_map_field(words[i]);
    const bool has_value = i + 1 < words.size();
    if (field != nullptr && !has_value)
      return fail(words[i] + " needs a value: " + std::string(field->allowed));
    // After a mistake, it is unknown which of the next words are fields.
    if (!reading.set_in_map(name, words[i], has_value ? words[i + 1] : Bytes(), written)) return;
  }
}

}  // namespace cobnut
