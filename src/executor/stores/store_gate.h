// Stands between admission and a command whose keys belong to a map with a store. It has the absent
// keys loaded first (waits/fetch.h), so no command needs to know of stores. It has the writes
// checked (write_checks.h). And it makes the reply wait for each write-through that it shows.
//
// A request that waits has not run. It is tried again from its beginning, and then finds its
// answers. EXEC and scripts wait for the keys of their queue and for their KEYS, so the commands
// inside never wait.
//
// Owner: the thread that holds the shards of the request.
#pragma once

#include <forward_list>
#include <string>
#include <vector>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/stores/own_writes.h"
#include "executor/stores/write_checks.h"
#include "executor/stores/write_turns.h"
#include "executor/waits/request_wait.h"
#include "keyspace/maps/shard_maps.h"

namespace cobnut {

// Whether a read may simply take this key from memory. REQUIRES: store.guards_hits.
inline bool serves_hit(const Server& server, const Store& store, const Key& key, int64_t now_ms) {
  return store.is_open(server.replication.role_epoch.load(), now_ms) &&
         (store.source.write != StoreWrite::kThrough ||
          server.shards.of(key.position).outbox.find(key.bytes) == nullptr);
}

// The usual case, in a few instructions: a read of one key that is in memory.
inline bool needs_no_store(const Request& request, Keys& keys, const Server& server) {
  if (request.spec->route == Route::kLoop) return true;
  if (request.args.key_count() != 1 || (request.spec->flags & (kReadonly | kMayYield)) != kReadonly)
    return false;
  const Key key = request.args.key();
  const Found found = keys.peek(key);
  if (!found) return false;
  const Store* const store = server.stores.of(found->map());
  if (store == nullptr)
    return !server.stores.follow_some() || !keys.at(key).maps().is_reassigning();
  return !store->guards_hits || serves_hit(server, *store, key, keys.at(key).clock_ms());
}

// Whether the gate may act on a command that only reads this key. It writes nothing, so a reader
// may ask (keyspace/read_context.h).
bool read_needs_store(const Server& server, int db, const Key& key, bool is_there,
                      const ReadContext& reading);

class StoreGate {
 public:
  // `wait`: nullptr if the request runs in a batch, where it can wait neither before nor after.
  StoreGate(const AdmissionRequest& attempt, RequestWait* wait);
  ~StoreGate();  // takes back the keys that may not stay in memory
  StoreGate(const StoreGate&) = delete;
  StoreGate& operator=(const StoreGate&) = delete;

  enum class Verdict : uint8_t { kRuns, kWaits, kRefused };
  Verdict open();
  const std::string& error() const { return error_; }  // kRefused
  void close();                                        // after the command has run

  // Prefetches: it only begins the loads of a request that comes later in the pipeline.
  void look_ahead();

 private:
  struct Answer {
    Key key;
    const StoreRow* row;  // nullptr: there is none
    int64_t expiry_ms;    // overrides the row's expiry
    FetchPointer fetch;   // nullptr: the outbox had the whole answer
    const Store* store;
    bool replaces_key;  // a key in memory is replaced if it differs
  };

  void look_at(const KeyAccess& access);
  bool is_shut(const Store& store, const Key& key) const;
  bool is_undeclared(const Key& key) const;
  void wait_until_open(Store& store);
  void refuse_on_replica(const Key& key);
  void look_at_value(Store& store, const KeyAccess& access, const Key& key);
  bool answer_from_outbox(const Store& store, const Key& key);
  void load(Store& store, const KeyAccess& access, const Key& key, bool replaces_key);
  void look_at_absent_inside(const Store& store, const Key& key);
  void take_answer(const Store& store, const Key& key, FetchPointer fetch, bool replaces_key);
  void refuse_load(const Store& store, const std::string& cause);
  void refuse(std::string error);
  void note_use(const Answer& answer);
  bool insert_answers();
  bool keeps_numbers();
  void take_tickets();
  bool only_reads() const;

  const AdmissionRequest& attempt_;
  Server& server_;
  Keys& keys_;
  RequestWait* const wait_;
  const bool is_inner_;  // a command of EXEC or of a script
  int64_t now_ms_ = 0;   // monotonic
  FetchGate fetches_;
  WriteChecks writes_{attempt_, wait_, fetches_};
  WriteTurns turns_{attempt_, wait_, fetches_};
  OwnWrites own_writes_{server_, keys_};

  std::vector<Key> store_keys_;
  std::vector<Key> unstored_keys_;  // their write-through is still pending
  std::vector<Answer> answers_;
  std::forward_list<StoreRow> laid_over_;     // the rows of answers with pending parts
  std::vector<FetchPointer> absent_;          // see Fetch::absent_for
  std::vector<std::string> lent_, outdated_;  // copies, since EXEC frees its queue
  bool must_defer_ = false;  // its reply may have to wait, which a batch does not allow
  bool looks_ahead_ = false;
  std::string error_;
};

}  // namespace cobnut
