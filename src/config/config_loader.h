// What is read from files and flags until the server starts: the options so far, and all that is
// wrong with them. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/doubts.h"
#include "config/option_table.h"
#include "config/options.h"
#include "config/settings.h"

namespace cobnut {

// What somebody wrote, for messages about it.
struct Setting {
  enum class Syntax : uint8_t { kRedisConf, kToml, kFlag };
  Syntax syntax = Syntax::kRedisConf;
  std::string place;  // "c.conf:3"; empty: a flag
  std::string text;   // "port abc", "network.port = 7", "--port abc"; without secrets

  std::string where() const { return place + (place.empty() ? "" : ": ") + text; }
  std::string message(Bytes wrong) const;  // "c.conf:3: port abc: " and what is wrong
};

// A line or flag about the map `name`. Its text is "map 'page:*'", without the fields.
Setting map_setting(Setting::Syntax syntax, std::string place, Bytes name);

// Gives a command another name; an empty one removes it. The error says why it cannot be renamed.
using RenameCommand = std::function<Status(Bytes from, Bytes to)>;

// A `user` line, in whichever syntax. Its rules are checked where the commands are known.
struct UserSetting {
  std::string name;
  std::vector<std::string> rules;
  Setting written;
};

struct ConfigLoader {
  Options options;
  std::vector<UserSetting> users;
  std::map<SettingName, std::string>
      places;                         // the Setting::place of each option's and map's last line
  std::vector<std::string> renames;   // "FROM TO" for each rename-command
  std::vector<std::string> problems;  // "c.conf:3: port abc: must be ...", in the order found
  Doubts doubts;                      // what those problems have left unknown
  // Warnings about settings that may not do what their writer thinks.
  std::vector<std::string> notes;
  std::string directory;  // base of relative file names; empty means the working directory
  int depth = 0;          // nesting depth of included files
  std::optional<Setting::Syntax> syntax;  // syntax of the first file; nullopt if there was none
  RenameCommand rename_command;           // if empty, renames are ignored

  // Takes a value as redis.conf writes it.
  void set(const Option& option, Bytes text, Setting written);
  // Adds the map, unless it is there already. False: it cannot be added, which is a problem.
  bool define_map(Bytes name, const Setting& written);
  // Takes a value as redis.conf writes it. False: it is wrong. REQUIRES: the map is defined.
  bool set_in_map(Bytes name, Bytes field, Bytes text, const Setting& written);
  // `rename-command`, in whichever syntax.
  void rename(Bytes from, Bytes to, const Setting& written);
  // Reports a file that cannot be read at all.
  void fail_file(std::string problem);
  // Reports a value that only turns out to be wrong later, with the line that it comes from. It
  // does nothing if the option is in doubt.
  void refuse(Bytes name, Bytes why);
  // Returns the options so far, with the values that they imply.
  Options options_with_defaults() const;
  // What only the whole can tell: implied values, values that are refused, and those without
  // effect. The problems stand in the order of reading.
  void finish();

  std::string problem_text() const;                 // a line for each; printable
  std::string path(const std::string& name) const;  // the file `name`, seen from `directory`

 private:
  struct Source {
    Setting written;
    size_t order;  // problems that were found before
  };
  struct MapStep {
    MapDefinition result;
    Setting written;
  };
  void check_combinations();
  void note_without_effect();
  void refuse_unfit_maps();

  // Where each option that does not have its default value was set.
  std::map<const Option*, std::vector<Source>> sources_;
  std::vector<const Option*> order_;  // the options in the order in which they were first set
  std::vector<MapStep> map_steps_;    // each change of a map, in the order of reading
};

// What word processors make of " and ' and of a blank.
constexpr Bytes kTypographicQuotes[] = {"\u201c", "\u201d", "\u201e", "\u2018",
                                        "\u2019", "\u00ab", "\u00bb"};
constexpr Bytes kUnbrokenBlank = "\u00a0";

// ": did you mean port?", or empty when no option is near.
enum class NameForm : uint8_t { kFull, kShort, kFlag };  // network.port, port, --port
std::string did_you_mean(Bytes written, NameForm form);

// Names in configuration files that are no options. Null: the name is not known.
struct Directive {
  Bytes name;
  Bytes why;            // there is no such thing, or why it does nothing
  Bytes instead;        // what to do, when the use is refused; empty: delete the line
  bool refused = true;  // false: it does nothing
};
const Directive* find_directive(Bytes name);
// "no module can be loaded; delete the line"
std::string refusal(const Directive& directive, Setting::Syntax syntax);

}  // namespace cobnut
