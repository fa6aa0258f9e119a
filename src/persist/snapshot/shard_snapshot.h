// A point-in-time snapshot of one shard, while clients keep writing. This is how BGSAVE works
// without fork().
//
// begin() runs while all shards are held. From then on a thread walks over each shard in slices.
// Meanwhile the snapshot listens to the keyspace. If a key is about to change and the walk has not
// come to it yet, its value is put aside. So each key is saved once, as it was at begin(): either
// by the walk, or right before its first change. A flush needs nothing: the keyspace pins the
// snapshot's tables until end(). A key that expires or is evicted may be left out, since to keep
// its value would defeat the eviction.
//
// A large collection is not copied at that point. It is put aside as a SlicedRecord, which does the
// same for each of its members or blocks (rdb/sliced_record.h).
//
// A cold value is never read here. Its stub is kept, and take_cold() hands it over. A stub that is
// put aside counts with the size of its value, since it keeps that much of the tier.
//
// Memory: the values that were put aside and not yet written, the names of keys that were changed
// before the walk came to them, and what was flushed. SaveBuffers counts the first two. A name goes
// with its key, so there are never more names than keys.
//
// Owner: the thread that holds the shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/hash.h"
#include "keyspace/keyspace.h"
#include "keyspace/table/scan_progress.h"
#include "persist/snapshot/cold_key_writer.h"
#include "rdb/key_records.h"
#include "rdb/sliced_record.h"
#include "server_state/saver.h"

namespace cobnut {

class ShardSnapshot final : private MutationListener {
 public:
  // REQUIRES: the shard is held, as for all functions. At a `now_ms` of kBeforeAllExpiry, expired
  // keys are saved too. `on_put_aside` is called whenever SaveBuffers::values has grown, and
  // after every 64 KB of names.
  void begin(Keyspace& keyspace, int64_t now_ms, const rdb::FileForm& form, SaveBuffers& buffers,
             std::function<void()> on_put_aside);
  // Gives some of the values that were put aside, all of one database. False: there are none.
  // After records that are is_cut(), this and walk() give the next slice of that key.
  bool take_put_aside(int64_t budget_us, int* db, rdb::KeyRecords* records);
  // Walks for about `budget_us`, and returns records of one database. False: the shard is done.
  bool walk(int64_t budget_us, int* db, rdb::KeyRecords* records);
  // The cold keys that were put aside, or that walk() has met, since the last call.
  ColdKeys take_cold();
  bool has_stubs_aside() const { return cold_bytes_.load() != 0; }  // needs no shard

  struct Names {
    // With std::hash, libstdc++ would compare a name with all others in a small set.
    std::unordered_set<std::string, KeyedHash> all;
    uint64_t bytes = 0;
  };
  struct Database {
    uint64_t cursor = 0;
    ScanProgress progress;
    bool done = true;  // nothing of it is to be saved any more
    // Keys that the walk has to pass over, by slot. It forgets them slot by slot: to free all of
    // them at once would take many ms.
    std::map<uint32_t, Names> settled;
    std::vector<rdb::KeyRecords> put_aside;  // in pieces, so that no large buffer is copied
    std::vector<std::unique_ptr<rdb::SlicedRecord>> sliced;  // none of these has begun
  };
  // Ends the snapshot. The caller frees the result after it has unlocked the shard.
  // REQUIRES: the cold keys are taken.
  std::vector<Database> end();

 private:
  void before_change(int db, const Key& key, const Entry* entry, ChangedBy by) override;
  void on_insert(int db, const Key& key) override;
  void on_mutation(const Mutation& mutation) override;
  std::optional<int> number_then(int db) const;
  std::optional<int> database_ahead(int db, const Key& key) const;
  bool settle(Database& database, const Key& key);
  void put_aside_sliced(Database& database, Bytes name, const Entry& entry);
  void put_aside_stub(int db, const Entry& stub);
  void charge(int64_t bytes);
  KeyReader reader(int db) const;
  void forget_passed(Database& database);
  static bool is_settled(const Database& database, const Key& key);

  Keyspace* keyspace_ = nullptr;
  SaveBuffers* buffers_ = nullptr;
  std::function<void()> on_put_aside_;
  rdb::FileForm form_;
  int64_t now_ms_ = 0;                        // when the snapshot began
  std::vector<Database> databases_;           // as numbered then, up to the last with keys
  std::unique_ptr<rdb::SlicedRecord> begun_;  // the record whose slices are being given
  int begun_db_ = 0;
  ColdKeys cold_;
  std::atomic<uint64_t> cold_bytes_{0};  // what SaveBuffers counts for cold_
};

}  // namespace cobnut
