#include "persist/cold_faults.h"

#include <optional>
#include <string>

#include "base/format.h"
#include "base/log.h"
#include "executor/locks/shard_guard.h"
#include "keyspace/cold/cold_values.h"
#include "keyspace/eviction/evictor.h"

namespace cobnut {
namespace {

bool evict_if_unchanged(Server& server, const Key& key, uint64_t address) {
  const auto shard = server.shards.all().subspan(server.shards.index_of(key.position), 1);
  Keyspace& home = shard[0]->keyspace;
  const ColdValues::FoundStub named = home.cold_values().find_stub(key, address);
  if (!named.stub) return false;
  std::optional<ShardGuard> guard;  // the last save changes no other key, so it has none (I19)
  if (!home.has_recorder()) guard.emplace(server, shard, GuardOptions{.keeps_time = true});
  return home.evictor().evict_if_allowed(named.db, key);
}

const char* explanation_of(tier::Fault fault) {
  if (fault == tier::Fault::kDamaged) return "is damaged in the tier: set or delete that key";
  if (fault == tier::Fault::kFailed) return "cannot be read: the disk of the tier gives errors";
  if (fault == tier::Fault::kTimeout) return "cannot be read: the disk of the tier does not answer";
  return "cannot be read from the tier: there is no memory";
}

}  // namespace

Status evict_unreadable(Server& server, int db, const Entry& stub, tier::Fault fault) {
  constexpr size_t kShownBytes = 1024;
  const std::string name(stub.key());
  if (fault == tier::Fault::kDamaged &&
      evict_if_unchanged(server, Key(Bytes(name)), stub.stub().address))
    return Ok{};
  return Error{formatted("the value of {} in database {} {}", log::user_data(name, kShownBytes), db,
                         explanation_of(fault))};
}

}  // namespace cobnut
