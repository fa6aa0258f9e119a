#include "executor/import_scope.h"

#include "command_api/changes/effects.h"
#include "command_api/key_access.h"
#include "server_state/server.h"
#include "server_state/store.h"

namespace cobnut {
namespace {

// Each command inside EXEC or a script gets its own scope.
bool uses_keys_itself(const CommandSpec& spec) {
  return (spec.flags & (kWrite | kReadonly)) && !(spec.flags & kMayYield) &&
         spec.route != Route::kLoop;
}

// The row decides whether such a key exists.
bool names_stored_key(const Server& server, const Request& request, int db) {
  if (!server.write_guards.has(WriteGuard::kStores)) return false;
  bool names = false;
  for_each_access(*request.spec, request.args, db, [&](const KeyAccess& access) {
    names |= server.maps.store_of_key(access.db, access.name()) != nullptr;
  });
  return names;
}

}  // namespace

ImportScope::ImportScope(const Server& server, const Request& request, Keys& keys) {
  const CommandSpec& spec = *request.spec;
  if (!uses_keys_itself(spec) || !server.options.current().import_mode ||
      server.replication.is_replica.load() || names_stored_key(server, request, keys.db()))
    return;
  for (size_t i = 0; spec.route == Route::kKeys && i < request.args.key_count(); i++)
    add(keys.at(request.args.key(i)));
  if (spec.route != Route::kKeys && keys.held() != nullptr)
    keys.held()->each([this](Shard& shard) { add(shard.keyspace); });
  keys.show_expired();
  // The other records of the batch may be replayed in this way too (command_api/changes/effects.h).
  if (keys.effects() != nullptr) keys.effects()->set_ignores_expiry();
}

void ImportScope::add(Keyspace& keyspace) {
  if (keyspace.now_ms() != kBeforeAllExpiry) stopped_clocks_.emplace_back(keyspace);
  without_map_ttl_.add(keyspace);
}

}  // namespace cobnut
