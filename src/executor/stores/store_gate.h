// Runs between admission and a command whose keys belong to a map with a store. It loads the absent
// keys first (waits/fetch.h), so no command needs to know of stores. It checks the writes
// (write_checks.h). It also makes the reply wait for each write-through whose result the reply
// shows.
//
// A request that waits has not run yet. It is retried from its beginning, and then finds the loaded
// rows. EXEC and scripts wait in advance for the keys of their queue and for their KEYS, so the
// commands inside them never wait.
//
// Owner: the thread that holds the shards of the request.
#pragma once

#include <forward_list>
#include <string>
#include <vector>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/mirror/mirror.h"
#include "executor/stores/new_rows.h"
#include "executor/stores/own_writes.h"
#include "executor/stores/write_checks.h"
#include "executor/stores/write_turns.h"
#include "executor/waits/request_wait.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

// Returns true if a read may use this key from memory without going through the gate.
// REQUIRES: store.guards_hits is true.
inline bool serves_hit(const Server& server, const Store& store, const Key& key, int64_t now_ms) {
  return store.is_open(server.replication.role_epoch.load(), now_ms) &&
         (store.mirror == nullptr || store.mirror->knowledge_of(key, true) == Knowledge::kKnown) &&
         (store.source.write != StoreWrite::kThrough ||
          server.shards.of(key.position).outbox.find(key.bytes) == nullptr);
}

// Fast path that returns true if the request can skip the StoreGate. The usual case is a read of
// one key that is in memory.
inline bool needs_no_store(const Request& request, Keys& keys, const Server& server) {
  if (request.spec->route == Route::kLoop) return true;
  if (request.args.key_count() != 1 || (request.spec->flags & (kReadonly | kMayYield)) != kReadonly)
    return false;
  const Key key = request.args.key();
  const Found found = keys.peek(key);
  if (!found) return false;
  const Store* const store = server.maps.store_of(found->map());
  if (store == nullptr) return !server.maps.any_followed() || !keys.at(key).maps().is_reassigning();
  return !store->guards_hits || serves_hit(server, *store, key, keys.at(key).clock_ms());
}

// Returns true if a command that only reads this key may need the StoreGate. It changes nothing, so
// it may be called under a shared lock (keyspace/read_context.h).
bool read_needs_store(const Server& server, int db, const Key& key, bool is_there,
                      const ReadContext& reading);

class StoreGate {
 public:
  // `wait` is nullptr if the request runs in a batch, where neither it nor its reply can wait.
  StoreGate(const AdmissionRequest& attempt, RequestWait* wait);
  ~StoreGate();  // removes the loaded keys that may not stay in memory
  StoreGate(const StoreGate&) = delete;
  StoreGate& operator=(const StoreGate&) = delete;

  enum class Verdict : uint8_t { kRuns, kWaits, kRefused };
  Verdict open();
  const std::string& error() const { return error_; }  // the error reply after Verdict::kRefused
  void close();                                        // call it after the command has run

  // Starts the loads of a request that comes later in the pipeline, without running it.
  void look_ahead();

 private:
  struct Answer {
    Key key;
    const StoreRow* row;  // nullptr if the key has no row
    int64_t expiry_ms;    // overrides the row's expiry
    FetchPointer fetch;   // nullptr if the outbox had the whole row, so nothing was loaded
    const Store* store;
    bool replaces_key;  // true if a key in memory is replaced when it differs from the row
  };

  Verdict judge_request();
  void look_at(const KeyAccess& access);
  bool is_shut(const Store& store, const Key& key) const;
  bool is_undeclared(const Key& key) const;
  void wait_until_open(Store& store);
  void refuse_on_replica(const Key& key);
  void look_at_value(Store& store, const KeyAccess& access, const Key& key);
  bool must_reload(Store& store, const Key& key);
  bool is_known_absent(const Store& store, const Key& key) const;
  bool is_only_reported(const Store& store, const Key& key) const;
  bool answer_from_outbox(const Store& store, const Key& key);
  void load(Store& store, const KeyAccess& access, const Key& key, bool replaces_key);
  void look_at_absent_inside(const Store& store, const Key& key);
  void take_answer(const Store& store, const Key& key, FetchPointer fetch, bool replaces_key);
  void refuse_load(const Store& store, const std::string& cause);
  void refuse(std::string error);
  void note_use(const Answer& answer);
  bool insert_answers();
  void note_lost_rows();
  bool keeps_numbers();
  void take_tickets();
  bool only_reads() const;
  bool pauses_loads() const;  // if so, a read only borrows its rows

  const AdmissionRequest& attempt_;
  Server& server_;
  Keys& keys_;
  RequestWait* const wait_;
  const bool is_inner_;  // true for a command inside EXEC or a script
  int64_t now_ms_ = 0;   // monotonic time
  FetchGate fetches_;
  WriteChecks writes_{attempt_, wait_, fetches_};
  WriteTurns turns_{attempt_, wait_, fetches_};
  OwnWrites own_writes_{server_, keys_};
  NeededRows needed_rows_;

  std::vector<Key> store_keys_;
  std::vector<Key> unstored_keys_;  // keys whose write-through is still pending
  std::vector<Answer> answers_;
  // Loaded rows with the unsent changes from the outbox applied on top.
  std::forward_list<StoreRow> laid_over_;
  // The loads that found no row. This gate has incremented Fetch::absent_for of each.
  std::vector<FetchPointer> absent_;
  // Names of the keys that the destructor removes, because they were inserted only temporarily or
  // are outdated. They are copies, because EXEC frees its queue.
  std::vector<std::string> lent_, outdated_;
  bool must_defer_ = false;  // true if the reply may have to wait, which a batch does not allow
  bool looks_ahead_ = false;
  std::string error_;
};

}  // namespace cobnut
