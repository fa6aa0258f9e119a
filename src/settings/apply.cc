#include "settings/apply.h"

#include <algorithm>
#include <array>
#include <future>
#include <vector>

#include "base/errors.h"
#include "base/log.h"
#include "config/config_command.h"
#include "config/log_options.h"
#include "config/map_fields.h"
#include "config/option_checks.h"
#include "executor/locks/shard_guard.h"
#include "executor/mirror/mirror.h"
#include "executor/publish_record.h"
#include "executor/remove_key.h"
#include "executor/stores/former_stores.h"
#include "memory/memory_limit.h"
#include "server_state/stores.h"
#include "settings/configuration.h"

namespace cobnut {
namespace {

constexpr char kStillLoading[] = "the keys are still being loaded, try again when they are there";

// ---- options and maps

// `dir` and `appendonly` cannot change while the keys load at startup, because the loading thread
// reads from `dir`, and then opens the AOF.
Status refuse_while_loading(const Options& before, const Options& after) {
  if (after.dir != before.dir) return config_set_failed("dir", kStillLoading);
  if (after.appendonly != before.appendonly) return config_set_failed("appendonly", kStillLoading);
  return Ok{};
}

Status move_process(Server& server, const Options& before, Options& after) {
  if (after.dir != before.dir) {
    if (const Status entered = enter_directory(after); !entered.ok())
      return config_set_failed("dir", entered.error());
  }
  Status applied = server.apply ? server.apply(before, after) : Ok{};
  if (applied.ok() || after.dir == before.dir) return applied;
  if (Options again = before; !enter_directory(again).ok())
    log::warning("config", "cannot change back to dir {}", before.dir);
  return applied;
}

// Validates the new options `after`, and applies their process-wide effects. If it fails, the old
// options stay. So nothing may fail after move_process(), whose effects are not undone.
Status prepare_options(Server& server, const ChangeScope& scope, const Options& before,
                       Options& after) {
  if (!server.lifecycle.has_data()) RETURN_IF_ERROR(refuse_while_loading(before, after));
  if (after.backup_count > before.backup_count && !server.maps.table()->refilled().empty())
    return config_set_failed("backup-count", err::kLogLacksMap);
  if (after.maps != before.maps) {
    ASSERT(scope.has_shards);
    if (const Status prepared = server.maps.prepare(after); !prepared.ok())
      return Error{"ERR " + prepared.error()};
  }
  if (scope.has_process) RETURN_IF_ERROR(move_process(server, before, after));
  server.users.follow_options(scope.sets_password ? before : after, after);
  return Ok{};
}

// A map (key prefix) may cache rows of an external database, its store. This drops the cached keys
// whose store has changed. It scans all keys without yielding, but only after such a change.
void drop_keys_of_other_stores(Server& server, const MapTable& before,
                               std::span<const StorePointer> stores_before) {
  const MapTable& after = server.maps.in_force();
  std::array<const Store*, kMapNumbers> had{};
  bool has_changed = stores_before.size() != server.stores.all().size();
  for (const StorePointer& store : stores_before) {
    const MapNumber was = before.find(store->name), is = after.find(store->name);
    had[was] = store.get();
    const bool has_other_keys = server.maps.store_of(is) != store.get() ||
                                before.stronger_prefixes(was) != after.stronger_prefixes(is);
    if (has_other_keys && store->mirror != nullptr) store->mirror->progress.note_gap();
    has_changed |= has_other_keys;
  }
  if (!has_changed) return;
  const auto has_other_store = [&](Bytes key) {
    return had[before.match(0, key)] != server.maps.store_of_key(0, key);
  };
  for (Shard* shard : server.shards) {
    shard->fetches.cancel_if(has_other_store);
    // A replica drops no keys itself, because its data must match its master's.
    if (!server.replication.is_replica.load()) drop_keys_if(*shard, has_other_store);
  }
}

// Marks each new mirror (an in-memory copy of a database table) as incomplete. The AOF may record
// that an earlier mirror of the same name was up to date. The new one must not rely on that (F17).
void note_new_mirrors(const Server& server, std::span<const StorePointer> stores_before) {
  for (const StorePointer& store : server.stores.all()) {
    if (store->mirror != nullptr && std::ranges::count(stores_before, store) == 0)
      store->mirror->progress.note_gap();
  }
}

void follow_in_shards(Server& server, const Options& before, const Options& after,
                      Effects* effects) {
  if (after.maxmemory != before.maxmemory) server.follow_maxmemory();
  const uint64_t limit_before = before.maxmemory == 0 ? UINT64_MAX : before.maxmemory;
  if (after.maxmemory != 0 && after.maxmemory < limit_before) server.budget.mark(limit_before);
  const MapTablePointer maps_before = server.maps.table();
  const std::vector<StorePointer> stores_before = server.stores.all();
  // The replicated "store record" names the external databases that the cached keys came from. If
  // it is outdated already, keys of a former database may still be in memory. It must then stay as
  // it is, so that those keys are still dropped later.
  const bool had_current_record = has_current_store_record(server);
  server.maps.follow(after);
  drop_keys_of_other_stores(server, *maps_before, stores_before);
  note_new_mirrors(server, stores_before);
  if (had_current_record && may_publish(server)) renew_store_record(server, effects);
  server.follow_notifications();
  server.follow_import_mode();
}

void warn_of_maxmemory(const Server& server, const Options& options) {
  for (const std::string& warning :
       {maxmemory_warning(options), maxmemory_warning(options, server.budget.used())}) {
    if (!warning.empty()) log::warning("config", "CONFIG SET: maxmemory {}", warning);
  }
  if (const auto warning = check_maxmemory(options.maxmemory, read_memory_limit()))
    log::warning("config", "CONFIG SET: {}", warning->text());
}

void warn_of_new_options(const Server& server, const Options& before, const Options& after) {
  if (after.maxmemory != before.maxmemory) warn_of_maxmemory(server, after);
  const std::vector<std::string> known = map_warnings(before);
  for (const std::string& warning : map_warnings(after)) {
    if (std::ranges::count(known, warning) == 0) log::warning("config", "{}", warning);
  }
  for (const std::string& warning : map_change_warnings(before.maps, after.maps))
    log::warning("config", "{}", warning);
}

// ---- settings as values

Error setting_error(const SettingName& name, const std::string& why) {
  return Error{"ERR " + name.shown() + ": " + why};
}

Status set_options_and_maps(Options& options, const SettingValues& changes) {
  for (const auto& [name, value] : changes) {
    if (name.kind == SettingKind::kUser) continue;
    if (const Status set = set_value(options, name, value); !set.ok())
      return setting_error(name, set.error());
    if (name.option() != nullptr && std::ranges::count(tls_rows(), name.name, &Option::name) > 0)
      options.tls_version++;
  }
  const Status fit = check_maps(options);
  return fit.ok() ? fit : Error{"ERR " + fit.error()};
}

Result<acl::UserList> users_in(const SettingValues& changes, const acl::RuleContext& context) {
  acl::UserList users;
  for (const auto& [name, value] : changes) {
    if (name.kind != SettingKind::kUser) continue;
    Result<acl::UserPointer> user = user_of(name.name, value, context);
    if (!user.ok()) return setting_error(name, user.error());
    users.emplace(name.name, std::move(*user));
  }
  return users;
}

std::vector<std::string> start_problems_of(const Options& options) {
  ConfigLoader loader;
  loader.options = options;
  loader.finish();
  return std::move(loader.problems);
}

bool needs_all_shards(const SettingValues::value_type& change) {
  const Option* const option = change.first.option();
  return change.first.kind == SettingKind::kMap || (option != nullptr && concerns_shards(*option));
}

// REQUIRES: the caller runs on an event loop.
Status apply_on_loop(Server& server, const SettingValues& changes, uint64_t asking_id,
                     bool has_shards, Effects* effects) {
  if (server.lifecycle.phase() >= Phase::kStopping) return Error{"ERR the server is stopping"};
  if (!has_shards && std::ranges::any_of(changes, needs_all_shards))
    return Error{"LOADING " + std::string(kStillLoading)};
  Result<acl::UserList> users =
      users_in(changes, server.users.rule_context(server.options.current()));
  RETURN_IF_ERROR(users);
  if (users->size() < changes.size()) {
    const auto is_option = [](const auto& change) { return change.first.option() != nullptr; };
    const ChangeScope scope{has_shards, std::ranges::any_of(changes, is_option), false, effects};
    RETURN_IF_ERROR(change_options(
        server, scope, [&](Options& options) { return set_options_and_maps(options, changes); }));
  }
  if (!users->empty()) server.users.put(asking_id, *users);
  return Ok{};
}

}  // namespace

bool concerns_shards(const Option& option) {
  const Bytes name = option.name;
  return name.starts_with("maxmemory") || name.starts_with("lfu-") || name.starts_with("append") ||
         name.starts_with("compression") || name == "notify-keyspace-events" ||
         name == "import-mode" || name == "memory-curve" || name == "list-compress-depth";
}

Status change_options(Server& server, const ChangeScope& scope,
                      const std::function<Status(Options&)>& edit) {
  Options before;
  bool has_other_maps = false;
  Status changed = server.options.update([&](Options& after) -> Status {
    before = after;
    RETURN_IF_ERROR(edit(after));
    if (after.appendonly && !after.is_written("keep-settings")) after.keep_settings = true;
    has_other_maps = after.maps != before.maps;
    return prepare_options(server, scope, before, after);
  });
  const Options& after = server.options.current();
  if (!changed.ok()) {
    // Close the connections to external databases that prepare_options() has opened for new maps.
    if (has_other_maps) server.maps.follow(after);
    return changed;
  }
  apply_log_options(after);
  if (scope.has_shards) follow_in_shards(server, before, after, scope.effects);
  warn_of_new_options(server, before, after);
  return Ok{};
}

Status SettingsDraft::take(const SettingValues& changes, const acl::RuleContext& context) {
  Result<acl::UserList> changed_users = users_in(changes, context);
  RETURN_IF_ERROR(changed_users);
  Options changed = options;
  RETURN_IF_ERROR(set_options_and_maps(changed, changes));
  const std::vector<std::string> known = start_problems_of(options);
  for (const std::string& problem : start_problems_of(changed)) {
    if (std::ranges::count(known, problem) == 0) return Error{"ERR " + problem};
  }
  options = std::move(changed);
  for (auto& [name, user] : *changed_users) {
    users.erase(name);
    if (user != nullptr) users.emplace(name, std::move(user));
  }
  return Ok{};
}

// Runs the change on an event loop with all shards locked. While the keys load at startup, no
// command uses them, so no lock is taken.
Status put_into_force(Server& server, const SettingValues& changes, uint64_t asking_id) {
  if (changes.empty()) return Ok{};
  const bool has_shards = server.lifecycle.has_data();
  Status applied = Ok{};
  const auto apply = [&](Effects* effects) {
    applied = apply_on_loop(server, changes, asking_id, has_shards, effects);
  };
  if (has_shards) {
    post_with_all_shards(server, apply).wait();
    return applied;
  }
  const auto task = std::make_shared<std::packaged_task<void()>>([&] { apply(nullptr); });
  const std::future<void> has_run = task->get_future();
  server.loops[0]->post_call([task] { (*task)(); });
  has_run.wait();
  return applied;
}

SettingErrors apply_most(const SettingValues& changes,
                         const std::function<Status(const SettingValues&)>& apply) {
  SettingErrors errors;
  if (apply(changes).ok()) return errors;
  for (const SettingKind kind : {SettingKind::kUser, SettingKind::kOption, SettingKind::kMap}) {
    SettingValues of_kind = changes;
    std::erase_if(of_kind, [kind](const auto& change) { return change.first.kind != kind; });
    if (of_kind.size() > 1 && apply(of_kind).ok()) continue;
    for (const auto& change : of_kind) {
      if (const Status applied = apply({change}); !applied.ok())
        errors[change.first] = cause_in_reply(applied.error());
    }
  }
  return errors;
}

std::string cause_in_reply(const std::string& error) { return error.substr(error.find(' ') + 1); }

}  // namespace cobnut
