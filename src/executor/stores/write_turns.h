// Makes a request that writes wait for the earlier write-throughs of its keys, so that it builds on
// no value that the store may yet refuse (rule O13 of src/store/README.md).
//
// The request joins the queues of all its keys while it holds all their shards. So two requests
// have the same order in each queue, and none waits in a circle. It sleeps with no shard held.
//
// An object serves one attempt to run one request. Owner: the thread that holds its shards.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/waits/request_wait.h"

namespace cobnut {

class WriteTurns {
 public:
  // The request waits through `gate`. `wait` is as for StoreGate.
  WriteTurns(const AdmissionRequest& attempt, RequestWait* wait, FetchGate& gate)
      : attempt_(attempt), wait_(wait), gate_(gate) {}

  // Call it for each key of a map that writes through. Returns the error that refuses the request,
  // if any.
  std::string add(Store& store, const KeyAccess& access);
  // Call it after all other checks of a request that may write. `error` is their refusal, if any.
  // Returns the final one; empty: the request runs, or `gate` makes it wait. REQUIRES: it has a
  // `wait`.
  std::string take(std::string error, int64_t now_ms);
  void note_run();  // tells the entries what kind of request has changed them

 private:
  struct Wanted {
    Key key;  // after EXEC has run, only its position is valid
    Store* store;
    bool may_merge;  // the command writes the key, and does not delete it
  };

  Outbox& outbox_of(const Key& key) const { return attempt_.server.shards.of(key.position).outbox; }
  SignalPointer obstacle(const Wanted& wanted) const;
  bool merges(const Wanted& wanted, const OutboxEntry& entry) const;
  void leave_queues();
  bool has_overtaken(const Key& key) const;

  const AdmissionRequest& attempt_;
  RequestWait* const wait_;
  FetchGate& gate_;
  std::vector<Wanted> wanted_;
  bool is_plain_ = true;  // it overwrites each of these keys unread, as a plain SET does
  bool has_script_ = false;
  std::optional<size_t> puts_before_;  // Effects::outbox_puts() at take()
};

}  // namespace cobnut
