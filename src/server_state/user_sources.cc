#include "server_state/user_sources.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "acl/absent_commands.h"
#include "base/files.h"
#include "base/format.h"
#include "base/text.h"
#include "command_api/introspection.h"
#include "metrics/command_stats.h"

namespace cobnut {
namespace {

static_assert(kCommandsMax <= acl::kCommandBits);

constexpr size_t kAclFileMiBMax = 64;   // 6 KiB for each of 10,000 users
constexpr size_t kNamesShownMax = 600;  // bytes

Error aclfile_error(Bytes verb, const std::string& path, const std::string& why) {
  return Error{"cannot " + std::string(verb) + " the aclfile '" + printable(path) + "': " + why};
}

std::string too_large() { return formatted("larger than {} MiB", kAclFileMiBMax); }

void add_absent_names(std::set<std::string>& names, const acl::Selector& selector,
                      const acl::Catalog& catalog) {
  const std::string rules = selector.commands_text();
  for (const Bytes rule : acl::rule_words(rules)) {
    if (acl::is_absent(rule.substr(1), catalog)) names.emplace(rule.substr(1));
  }
}

// Redis sends FT.DROPINDEX to replicas as FT._DROPINDEXIFX, and FT.CREATE as FT._CREATEIFNX.
// Clients can send these too.
void add_replicated_forms(acl::Catalog& catalog) {
  for (auto& [name, command] : catalog.commands) {
    if (!name.starts_with("ft.")) continue;
    for (const char* const suffix : {"ifx", "ifnx"}) {
      const auto form = catalog.commands.find("ft._" + name.substr(3) + suffix);
      if (form != catalog.commands.end()) command.synonyms |= form->second.family;
    }
  }
}

// Rules such as "+@all -flushall" were written for Redis, and must not gain MAP.CLEAR here.
void add_counterparts(acl::Catalog& catalog) {
  constexpr std::pair<Bytes, Bytes> kOfRedisAndCobnut[] = {
      {"flushall flushdb", "map.clear"},
      {"flushall flushdb config|set",
       "map.set map.del map.load map.store archive|as archive|prune"},
      {"config|set acl|setuser acl|load", "config|reload config|forget"},
      {"config|get acl|list", "config|export config|origins"},
      {"save bgsave", "backup"},
      {"cluster|forget cluster|reset", "cluster|leave"}};
  const auto set_of = [&](Bytes names) {
    acl::CommandSet set;
    for (const Bytes name : acl::rule_words(names)) {
      const auto command = catalog.commands.find(name);
      if (command != catalog.commands.end()) set |= command->second.family;
    }
    return set;
  };
  for (const auto& [of_redis, of_cobnut] : kOfRedisAndCobnut)
    catalog.counterparts.push_back({set_of(of_redis), set_of(of_cobnut)});
}

}  // namespace

acl::Catalog catalog_of(const CommandTable& table) {
  acl::Catalog catalog;
  for (const Bytes category : acl_categories()) catalog.categories.emplace(category, 0);
  for (const CommandSpec& spec : table.rows()) {
    acl::CommandSet family;
    family.set(spec.number);
    for (const CommandSpec& subcommand : spec.subcommands) family.set(subcommand.number);
    catalog.commands.emplace(spec.name, acl::Catalog::Command{spec.number, family});
    for (const Bytes category : acl_categories(spec))
      catalog.categories.find(category)->second |= family;
  }
  add_replicated_forms(catalog);
  add_counterparts(catalog);
  return catalog;
}

acl::RuleContext rule_context_of(const acl::Catalog& catalog, const Options& options) {
  return {catalog, options.acl_pubsub_default == NewChannels::kAll};
}

Result<acl::UserList> configured_users(const CommandTable& table, const Options& options,
                                       std::span<const UserSetting> lines) {
  const bool has_rules = !lines.empty() || !options.aclfile.empty();
  const acl::Catalog catalog = has_rules ? catalog_of(table) : acl::Catalog();
  const acl::RuleContext context = rule_context_of(catalog, options);
  if (!options.aclfile.empty()) {
    return read_aclfile(std::filesystem::path(options.dir) / options.aclfile, context,
                        options.requirepass);
  }
  acl::UserReader reader(context, options.requirepass);
  for (const UserSetting& line : lines) {
    reader.add(line.name, std::vector<Bytes>(line.rules.begin(), line.rules.end()),
               line.written.where());
  }
  return reader.finish();
}

std::vector<std::string> warnings_about_rules(const acl::UserList& users,
                                              const acl::Catalog& catalog) {
  std::set<std::string> absent, with_odd_blank;
  for (const auto& [name, user] : users) {
    add_absent_names(absent, user->root(), catalog);
    for (const acl::Selector& selector : user->selectors())
      add_absent_names(absent, selector, catalog);
    if (user->text().find(kUnbrokenBlank) != Bytes::npos) with_odd_blank.insert(name);
  }
  std::vector<std::string> warnings;
  const auto tell = [&](const std::string& warning, const std::set<std::string>& names) {
    if (names.empty()) return;
    warnings.push_back(warning + printable(join(names, ", "), kNamesShownMax));
  };
  tell("ACL rules about commands and categories that Cobnut lacks are kept, but have no effect: ",
       absent);
  tell(
      "a no-break space (U+00A0) does not separate ACL rules, so it is part of a pattern of these "
      "users: ",
      with_odd_blank);
  return warnings;
}

Result<acl::UserList> read_aclfile(const std::string& path, const acl::RuleContext& context,
                                   Bytes requirepass) {
  std::string text;
  if (const int error = read_whole_file(path, kAclFileMiBMax << 20, text))
    return aclfile_error("read", path, error == EFBIG ? too_large() : strerror(error));
  acl::UserReader reader(context, requirepass);
  reader.add_file(text, path);
  return reader.finish();
}

Status write_aclfile(const std::string& path, Users& users) {
  static Mutex mutex;  // one writes at a time, and the later one has the newer users
  const MutexLock guard(mutex);
  std::string text;
  for (const auto& [name, user] : users.all()) text += acl::user_line(*user) + "\n";
  if (text.size() > kAclFileMiBMax << 20) return aclfile_error("write", path, too_large());
  const Status written = replace_config_file(path, text);
  return written.ok() ? written : aclfile_error("write", path, written.error());
}

WantedUsers users_to_write(const acl::UserList& users, const acl::RuleContext& context,
                           Bytes requirepass) {
  WantedUsers wanted;
  for (const auto& [name, user] : users) wanted.users[name].rules = user->text();
  WantedUsers::User& usual = wanted.users.find(acl::kDefaultUser)->second;
  usual.is_implied = usual.rules == acl::User::initial(requirepass).text();
  wanted.rules_of = [context](const std::vector<std::string>& words) {
    Result<acl::User> user =
        acl::User("", context.all_channels)
            .with_rules(std::vector<Bytes>(words.begin(), words.end()), context);
    return user.ok() ? user->text() : std::string();
  };
  return wanted;
}

}  // namespace cobnut
