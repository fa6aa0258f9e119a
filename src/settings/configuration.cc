#include "settings/configuration.h"

#include <filesystem>

#include "acl/user_merge.h"
#include "base/text.h"
#include "config/config_file.h"
#include "config/implied.h"
#include "server_state/user_sources.h"

namespace cobnut {
namespace {

// Configuration::entries describes the user `default` as "resetpass <password>" if only requirepass
// configures that user. This prefix identifies that case.
const std::string kOnlyPassword = "resetpass ";

SettingName name_of_user(Bytes name) { return {SettingKind::kUser, std::string(name)}; }

// Returns the options, and the users that `lines` define. An invalid line leaves out all users.
SettingValues values_of_files(const Options& options, std::span<const UserSetting> lines) {
  Options without_aclfile = options;
  without_aclfile.aclfile.clear();
  Result<acl::UserList> users = configured_users(command_table(), without_aclfile, lines);
  return values_of(options, users.ok() ? *users : acl::UserList());
}

Result<acl::UserList> users_of_line(const CommandLine& line, NewChannels channels) {
  Options options = line.options;
  options.dir = std::filesystem::path(line.launch.directory) / options.dir;  // for the aclfile
  options.acl_pubsub_default = channels;
  return configured_users(command_table(), options, line.users);
}

// Returns each setting as it is written in the config (Configuration::entries). Users are parsed
// without acl-pubsub-default, so that changing that option does not look like editing every user.
SettingValues entries_of_line(const CommandLine& line, acl::UserList users) {
  if (line.options.acl_pubsub_default != NewChannels::kNone) {
    Result<acl::UserList> as_written = users_of_line(line, NewChannels::kNone);
    if (as_written.ok()) users = std::move(*as_written);
  }
  SettingValues entries = values_of(line.options, users);
  std::erase_if(entries, [&](const auto& entry) {
    return entry.first.kind == SettingKind::kOption && !line.places.contains(entry.first);
  });
  SettingValue& rules = entries[kDefaultUserName];
  if (rules == acl::User::initial(line.options.requirepass).text()) {
    const std::string& password = line.options.requirepass;
    rules = kOnlyPassword + (password.empty() ? "nopass" : "#" + acl::password_hash(password));
  }
  return entries;
}

void add_places_of_users(Configuration& read, const CommandLine& line, const acl::UserList& users) {
  for (const auto& [name, user] : users) {
    if (!read.sets_only_password(name_of_user(name))) {
      read.places[name_of_user(name)] = line.options.aclfile;
    } else if (line.places.contains(kRequirepass)) {
      read.places[kDefaultUserName] = line.places.at(kRequirepass);
    }
  }
  for (const UserSetting& user : line.users)
    read.places[name_of_user(user.name)] = user.written.place;
}

// Returns the canonical text of these rules, or nullopt if they are invalid.
SettingValue normalized_user(const SettingName& name, const std::string& rules) {
  const acl::Catalog catalog = catalog_of(command_table());
  Result<acl::UserPointer> user = user_of(name.name, rules, rule_context_of(catalog, Options()));
  return user.ok() ? SettingValue((*user)->text()) : std::nullopt;
}

Status check_renamed_command(Bytes from, Bytes) {
  if (command_table().find_by_either_name(from) != nullptr) return Ok{};
  return Error{"there is no such command"};
}

template <typename Map>
void copy_entry_of(const Map& from, const SettingName& name, Map& to) {
  to.erase(name);
  if (const auto found = from.find(name); found != from.end()) to.insert(*found);
}

}  // namespace

SettingValues values_of(const Options& options, const acl::UserList& users) {
  SettingValues values = values_of(options);
  for (const auto& [name, user] : users) values[name_of_user(name)] = user->text();
  return values;
}

Result<acl::UserPointer> user_of(const std::string& name, const SettingValue& value,
                                 const acl::RuleContext& context) {
  if (!value && name == acl::kDefaultUser) return Error{"this user cannot be removed"};
  if (!value) return acl::UserPointer();
  acl::UserList alone;
  RETURN_IF_ERROR(acl::change_user(alone, name, acl::rule_words(*value), context, false));
  return alone.begin()->second;
}

SettingValue value_after_edit(const SettingName& name, const SettingValue& before,
                              const SettingValue& edited, const SettingValue& current) {
  if (name.kind != SettingKind::kUser || !before || !edited || current == before) return edited;
  if (!current || edited == before) return current;
  const acl::Catalog catalog = catalog_of(command_table());
  const auto user = [&](const SettingValue& rules) { return user_of(name.name, rules, {catalog}); };
  Result<acl::UserPointer> was = user(before), wanted = user(edited), is = user(current);
  // Rules saved by a newer release may not parse. No merge is possible then, so the edit wins.
  if (!was.ok() || !wanted.ok() || !is.ok()) return edited;
  return acl::merge_edit(**was, **wanted, **is, catalog).text();
}

std::string as_one_line(Bytes problems) {
  std::string line;
  for (const char c : problems) line += c == '\n' ? Bytes(". ") : Bytes(&c, 1);
  return line;
}

Configuration Configuration::of(const CommandLine& line, const acl::UserList& users) {
  Configuration read{values_of(line.options, users), line.places,
                     values_of_files(line.file_options, line.file_users), line.renames, line.notes};
  read.entries = entries_of_line(line, users);
  add_places_of_users(read, line, users);
  return read;
}

bool Configuration::sets_only_password(const SettingName& name) const {
  return name == kDefaultUserName && entry(name).value_or("").starts_with(kOnlyPassword);
}

SettingValue Configuration::with_own_password(const SettingValue& rules) const {
  const SettingValue user =
      normalized_user(kDefaultUserName, rules.value_or("") + " " + *entry(kDefaultUserName));
  return user ? user : value_in(values, kDefaultUserName);
}

bool Configuration::is_of_flag(const SettingName& name) const {
  const auto place = places.find(name);
  return place != places.end() &&
         (place->second.empty() || place->second.starts_with(std::string(kStdinName) + ":"));
}

bool Configuration::implies(const SettingName& name) const {
  const Option* const option = name.option();
  return option != nullptr && option->is_settable() && may_be_implied(*option) && !entry(name);
}

SettingValues Configuration::edits_in(const Configuration& newer) const {
  SettingValues edits = changes_between(values, newer.values);
  for (const auto& [name, value] : newer.values) {
    if (entry(name) != newer.entry(name)) edits[name] = value;
  }
  return edits;
}

// ---- ConfigFiles

Configuration ConfigFiles::adopted() const {
  const MutexLock lock(mutex_);
  return adopted_;
}

uint64_t ConfigFiles::generation() const {
  const MutexLock lock(mutex_);
  return generation_;
}

Result<Configuration> ConfigFiles::read() const {
  Result<CommandLine> line = parse_again(launch_, check_renamed_command);
  RETURN_IF_ERROR(line);
  Result<acl::UserList> users = users_of_line(*line, line->options.acl_pubsub_default);
  RETURN_IF_ERROR(users);
  return Configuration::of(*line, *users);
}

void ConfigFiles::adopt(const Configuration& newer, const SettingValues& edits) {
  const MutexLock lock(mutex_);
  for (const auto& [name, value] : edits) {
    copy_entry_of(newer.values, name, adopted_.values);
    copy_entry_of(newer.entries, name, adopted_.entries);
    copy_entry_of(newer.places, name, adopted_.places);
    copy_entry_of(newer.of_files, name, adopted_.of_files);
  }
  for (auto& [name, place] : adopted_.places) {
    if (newer.places.contains(name) && newer.entry(name) == adopted_.entry(name))
      place = newer.places.at(name);
  }
  generation_++;
}

// This accepts the edits that match the running values, in two steps. The first step looks at the
// whole configuration, including command-line flags. A flag can hide an edited line from that step,
// so the second step looks at the config files alone (`of_files`).
void ConfigFiles::adopt_equal(const SettingValues& in_force) {
  Result<Configuration> newer = read();
  if (!newer.ok()) return;
  const auto differs = [&](const auto& edit) {
    return edit.second != value_in(in_force, edit.first);
  };
  SettingValues edits = adopted().edits_in(*newer);
  std::erase_if(edits, differs);
  adopt(*newer, edits);
  const MutexLock lock(mutex_);
  for (const auto& edit : changes_between(adopted_.of_files, newer->of_files)) {
    if (!differs(edit)) copy_entry_of(newer->of_files, edit.first, adopted_.of_files);
  }
}

SettingValues ConfigFiles::pending_edits() const {
  if (std::error_code ignored; !std::filesystem::is_regular_file(source_.path, ignored)) return {};
  ConfigLoader loader;
  loader.directory = source_.directory;
  read_config_file(source_.path, loader);
  if (!loader.problems.empty()) return {};
  const SettingValues now = values_of_files(loader.options_with_defaults(), loader.users);
  if (!now.contains(name_of_user(acl::kDefaultUser))) return {};
  const MutexLock lock(mutex_);
  SettingValues edits = changes_between(adopted_.of_files, now);
  // An option without a line follows the others by itself, and must not get one.
  for (const Option& option : option_table()) {
    if (!may_be_implied(option) || loader.options.is_written(option.name)) continue;
    if (const SettingName name = name_of(option); edits.erase(name) > 0 && adopted_.entry(name))
      edits[name] = std::nullopt;
  }
  return edits;
}

}  // namespace cobnut
