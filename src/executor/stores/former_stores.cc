#include "executor/stores/former_stores.h"

#include <map>
#include <vector>

#include "base/log.h"
#include "base/quoting.h"
#include "base/sha1.h"
#include "base/text.h"
#include "executor/mirror/mirror.h"
#include "executor/remove_key.h"
#include "server_state/server.h"
#include "server_state/stores.h"

namespace cobnut {
namespace {

constexpr Bytes kStoreRecord = "stores";

using StoreDigests = std::map<std::string, std::string>;  // by prefix; empty: it has no store

// It covers what decides the value of a key, and so neither password files nor the way of writing.
// Files keep it, so another formula would drop all cached keys at an upgrade.
std::string digest_of_rows(const StoreSource& store, DroppedKeys which) {
  std::string all = {store.strips_prefix ? 's' : '-', static_cast<char>(store.value_type)};
  for (const std::string* text : {&store.kind, &store.table, &store.columns, &store.load_sql})
    all += in_quotes(*text);
  if (which == DroppedKeys::kOfAllChanges) all += in_quotes(store.address);
  return hex_digits(sha1(all));
}

// The longest prefix counts, which is the last one that matches.
Bytes store_digest_for(Bytes key, const StoreDigests& digests) {
  Bytes found;
  for (const auto& [prefix, digest] : digests) {
    if (key.starts_with(prefix)) found = digest;
  }
  return found;
}

StoreDigests current_digests(const Server& server, DroppedKeys which) {
  StoreDigests digests;
  const std::vector<StorePointer> stores = server.stores.all();
  if (stores.empty()) return digests;
  for (const StorePointer& store : stores)
    digests.emplace(prefix_of_map(store->name), digest_of_rows(store->source, which));
  const MapTablePointer maps = server.maps.table();
  for_maps(maps->sets().all, [&](MapNumber map) {  // A map without a store may take keys from one.
    const std::string& name = (*maps)[map].name;
    if (!database_of_map(name) && !store_digest_for(prefix_of_map(name), digests).empty())
      digests.emplace(prefix_of_map(name), "");
  });
  return digests;
}

StoreDigests parse_digests(Bytes text) {
  const std::vector<std::string> words = split_quoted(text).value_or(std::vector<std::string>());
  StoreDigests digests;
  for (size_t i = 0; i + 1 < words.size(); i += 2) digests.emplace(words[i], words[i + 1]);
  return digests;
}

struct StoreChanges {
  StoreChanges(const Server& server, Bytes former, DroppedKeys its_which)
      : before(parse_digests(former)),
        after(current_digests(server, its_which)),
        which(its_which) {}

  bool drops(Bytes key) const {
    const Bytes had = store_digest_for(key, before), has = store_digest_for(key, after);
    return had != has && (which == DroppedKeys::kOfAllChanges || !(had.empty() || has.empty()));
  }

  // A key fares as its longest prefix does, so no key is dropped if there is none.
  std::vector<Bytes> dropped_prefixes() const {
    std::vector<Bytes> prefixes;
    for (const StoreDigests* digests : {&before, &after}) {
      for (const auto& [prefix, digest] : *digests) {
        if (drops(prefix)) prefixes.emplace_back(prefix);
      }
    }
    return prefixes;
  }

  const StoreDigests before, after;
  const DroppedKeys which;
};

bool has_replaced_store(const Server& server) {
  const StoreChanges changes(server, server.replica_set_records.get(kStoreRecord),
                             DroppedKeys::kOfReplacedStores);
  return !changes.dropped_prefixes().empty();
}

}  // namespace

std::string describe_stores(const Server& server, DroppedKeys which) {
  std::string text;
  for (const auto& [prefix, digest] : current_digests(server, which))
    text += in_quotes(prefix) + " " + in_quotes(digest) + " ";
  return text;
}

bool has_current_store_record(const Server& server) {
  return server.replica_set_records.get(kStoreRecord) ==
         describe_stores(server, DroppedKeys::kOfReplacedStores);
}

void begin_former_stores_pause(Server& server) {
  if (has_replaced_store(server)) server.pauses.begin(PauseReason::kFormerStores);
}

// A master without slots never leads, and serves no key.
void review_former_stores_pause(Server& server) {
  if (!server.pauses.has(PauseReason::kFormerStores)) return;
  if (server.replication.is_replica.load() || !has_replaced_store(server) ||
      (server.cluster.shows_slots() && !server.has_slots()))
    server.pauses.end(PauseReason::kFormerStores);
  server.resume_clients();
}

bool drop_keys_of_former_stores(Server& server, Bytes former, DroppedKeys which) {
  const StoreChanges changes(server, former, which);
  const std::vector<Bytes> prefixes = changes.dropped_prefixes();
  if (prefixes.empty()) return false;
  for (const Bytes prefix : prefixes) {
    const Store* const store = server.maps.store_of_key(0, prefix);
    if (store != nullptr && store->mirror != nullptr) store->mirror->progress.note_gap();
  }
  const auto goes = [&](Bytes key) { return changes.drops(key); };
  size_t dropped = 0;
  for (Shard* shard : server.shards) dropped += drop_keys_if(*shard, goes);
  if (dropped == 0) return false;
  server.loops[0]->post_call([dropped] {  // This thread holds the shards (I2).
    log::info("store", "{} keys are dropped, since their store has changed", dropped);
  });
  return true;
}

void renew_store_record(Server& server, Effects* effects) {
  if (!has_current_store_record(server))
    server.replica_set_records.set(effects, kStoreRecord,
                                   describe_stores(server, DroppedKeys::kOfReplacedStores));
}

void adopt_current_stores(Server& server, Effects* effects) {
  drop_keys_of_former_stores(server, server.replica_set_records.get(kStoreRecord),
                             DroppedKeys::kOfReplacedStores);
  renew_store_record(server, effects);
  review_former_stores_pause(server);
}

}  // namespace cobnut
