#include "config/map_lines.h"

#include "base/quoting.h"
#include "base/text.h"
#include "config/redis_conf.h"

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

// A `map` line of a file that has no errors.
struct MapLine {
  size_t index = 0;  // in the file's lines
  std::string name;
  std::vector<std::string> words;  // fields and their values, as they are spelled
  bool is_changed = false;

  void add(const MapField& field, const MapDefinition& map) {
    words.emplace_back(field.name);
    words.push_back(field.text(map));
    is_changed = true;
  }

  // Gives the field the value that it has in `map`. False: the line does not name the field.
  bool correct(const MapField& field, const MapDefinition& map) {
    bool is_named = false;
    for (size_t i = 0; i + 1 < words.size(); i += 2) {
      if (find_map_field(words[i]) != &field) continue;
      is_named = true;
      MapDefinition said = map;
      if (field.read(said, words[i + 1]) && said == map) continue;
      words[i + 1] = field.text(map);
      is_changed = true;
    }
    return is_named;
  }

  std::string text() const {
    std::string line = std::string(kMapDirective) + " " + in_quotes(name);
    for (const std::string& word : words) line += " " + conf_word(word);
    return line;
  }
};

std::vector<MapLine> map_lines_in(const std::vector<std::string>& lines) {
  std::vector<MapLine> found;
  for (size_t i = 0; i < lines.size(); i++) {
    const auto words = split_quoted(lines[i]);
    if (words && words->size() >= 2 && equal_ignore_case(words->front(), kMapDirective))
      found.push_back({i, (*words)[1], {words->begin() + 2, words->end()}});
  }
  return found;
}

void correct_map_lines(std::vector<MapLine>& lines, const MapField& field,
                       const MapDefinition& map) {
  MapLine* last = nullptr;
  bool is_named = false;
  for (MapLine& line : lines) {
    if (line.name != map.name) continue;
    last = &line;
    if (line.correct(field, map)) is_named = true;
  }
  if (last != nullptr && !is_named) last->add(field, map);
}

}  // namespace

void read_map_args(std::vector<std::string> words, Setting written, ConfigLoader& loader) {
  const auto fail = [&](Bytes why) { loader.problems.push_back(written.message(why)); };
  if (written.syntax == Setting::Syntax::kFlag && !split_first_argument(words))
    return fail("the quotes do not balance");
  if (words.empty()) return fail("takes a name such as session:*, and then fields with values");
  const std::string& name = words[0];
  written = map_setting(written.syntax, written.place, name);
  if (!loader.define_map(name, written)) return;
  const auto fail_in_map = [&](Bytes why) {
    fail(why);
    loader.doubts.add_map(name);
  };
  for (size_t i = 1; i < words.size(); i += 2) {
    if (words[i].starts_with('#')) return fail_in_map("a comment needs a line of its own");
    const MapField* const field = find_map_field(words[i]);
    if (field == nullptr && i > 1 && find_map_field(words[i - 2])->secret)  // it may be a password
      return fail_in_map("no field follows the value of " + words[i - 2] +
                         ": put a text with blanks in quotes");
    const bool has_value = i + 1 < words.size();
    if (field != nullptr && !has_value)
      return fail_in_map(words[i] + " needs a value: " + std::string(field->allowed));
    // After a mistake, it is unknown which of the next words are fields.
    if (!loader.set_in_map(name, words[i], has_value ? words[i + 1] : Bytes(), written)) return;
  }
}

std::vector<const MapField*> changed_fields(const Options& before, const MapDefinition& map) {
  const MapDefinition* const old = find_map(before, map.name);
  std::vector<const MapField*> changed;
  for (const MapField& field : map_fields()) {
    if (field.text(map) != (old == nullptr ? field.text({}) : field.text(*old)))
      changed.push_back(&field);
  }
  return changed;
}

void replace_map_lines(std::vector<std::string>& lines, const Options& before,
                       const Options& options) {
  std::vector<MapLine> found = map_lines_in(lines);
  for (const MapDefinition& map : options.maps) {
    for (const MapField* field : changed_fields(before, map)) correct_map_lines(found, *field, map);
  }
  // Going backwards keeps the indexes valid.
  for (auto line = found.rbegin(); line != found.rend(); ++line) {
    if (find_map(options, line->name) == nullptr)
      lines.erase(lines.begin() + static_cast<ptrdiff_t>(line->index));
    else if (line->is_changed)
      lines[line->index] = line->text();
  }
}

std::vector<std::string> missing_map_lines(const Options& before, const Options& options) {
  std::vector<std::string> lines;
  for (const MapDefinition& map : options.maps) {
    MapLine line{.name = map.name};
    for (const MapField* field : changed_fields(before, map)) line.add(*field, map);
    if (line.is_changed || find_map(before, map.name) == nullptr) lines.push_back(line.text());
  }
  return lines;
}

}  // namespace cobnut
