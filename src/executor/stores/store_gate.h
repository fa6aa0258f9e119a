// Stands between admission and a command whose keys belong to a map with a store. It has the absent
// keys loaded first, so no command needs to know of stores. It also refuses writes that the store
// could not follow, and makes writers wait while the outbox is full.
//
// A request that waits has not run. It is tried again from its beginning, and then finds its
// answers. EXEC and scripts wait for the keys of their queue and for their KEYS, so the commands
// inside never wait.
//
// Owner: the thread that holds the shards of the request.
#pragma once

#include <string>
#include <vector>

#include "executor/admission/admission_request.h"
#include "executor/stores/store_keys.h"
#include "executor/stores/store_wait.h"

namespace cobnut {

// The usual case, in a few instructions: a read of one key that is in memory.
inline bool needs_no_store(const Request& request, Keys& keys, const Server& server) {
  if (request.spec->route == Route::kLoop) return true;
  if (request.args.key_count() != 1 || !(request.spec->flags & kReadonly)) return false;
  const Found found = keys.peek(request.args.key());
  if (!found) return false;
  const Store* const store = server.stores.of(found->map());
  return store == nullptr || !store->writes() ||
         store->taken_over.load(std::memory_order_relaxed) == server.replication.epoch.load();
}

class StoreGate {
 public:
  // `wait`: nullptr if the request runs in a batch, where it can wait neither before nor after.
  StoreGate(const AdmissionRequest& question, StoreWait* wait);
  ~StoreGate();  // takes back the keys that were only lent to the command
  StoreGate(const StoreGate&) = delete;
  StoreGate& operator=(const StoreGate&) = delete;

  enum class Verdict : uint8_t { kRuns, kWaits, kRefused };
  Verdict open();
  const std::string& error() const { return error_; }  // kRefused

  // Only begins the loads that a request will need, which stands later in its pipeline.
  void look_ahead();

 private:
  struct Answer {
    Key key;
    const Row* row;     // nullptr: there is none
    int64_t expiry_ms;  // in place of the row's
    LoadPointer load;   // nullptr: the outbox has said all
  };

  void look_at(const CommandSpec& spec, const Args& args, const KeyAccess& access);
  void look_at_write(Store& store, const KeyAccess& access);
  void wait_for_takeover();
  void look_at_absent(Store& store, const Key& key);
  void look_at_absent_inside(const Store& store, const Key& key);
  void take_answer(const Key& key, LoadPointer load, const Row* unsent);
  LoadPointer load_of(Store& store, const Key& key);
  void wait_or_refuse(const Store& store, Bytes error);
  void refuse_load(const Store& store, const std::string& cause);
  void refuse(std::string error);
  bool insert_answers();
  bool only_reads() const;

  const AdmissionRequest& q_;
  Server& server_;
  Keys& keys_;
  StoreWait* const wait_;
  const bool is_inner_;  // a command of EXEC or of a script
  int64_t now_ms_ = 0;   // monotonic
  uint64_t generation_ = 0;

  std::vector<Key> named_;  // the keys of stores
  std::vector<Answer> answers_;
  std::vector<LoadPointer> loads_;
  std::vector<LoadPointer> absent_;  // see Load::absent_for
  std::vector<Key> lent_;
  bool awaits_loads_ = false, awaits_takeover_ = false;
  int64_t waits_until_ms_ = 0;  // 0: it does not wait
  std::string error_;
};

}  // namespace cobnut
