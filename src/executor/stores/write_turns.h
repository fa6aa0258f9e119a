// Makes a write wait for the earlier write-throughs of its keys, so that it does not build on a
// value that the store may still refuse (rule O13 of src/store/README.md). A write need not wait if
// it builds on nothing, or can run again.
//
// The request joins the queues of all its keys while it holds all their shards. So two requests
// have the same order in each queue, and cannot deadlock. A request holds no shard while it waits.
//
// An object serves one attempt to run one request. Owner: the thread that holds its shards.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/waits/request_wait.h"
#include "server_state/store.h"

namespace cobnut {

class WriteTurns {
 public:
  // `gate` is used to make the request wait. `wait` is nullptr if the request runs in a batch.
  WriteTurns(const AdmissionRequest& attempt, RequestWait* wait, FetchGate& gate)
      : attempt_(attempt), wait_(wait), gate_(gate) {}

  // Call it for each key of the request that is in a write-through map. Returns the error that
  // refuses the request, if any.
  std::string add(Store& store, const KeyAccess& access);
  // Checks whether it is the request's turn, and otherwise queues the request. Call it after all
  // other checks of a request that may write, and pass their error, if any. Returns the final
  // error, or an empty string if the request may run or `gate` makes it wait.
  // REQUIRES: `wait` is not nullptr.
  std::string take(std::string error, int64_t now_ms);
  void note_run();  // records in the outbox entries what kind of request has changed them

 private:
  struct Wanted {
    Key key;  // after EXEC has run, only key.position is valid
    Store* store;
    bool may_merge;  // true if the command writes the key and does not delete it
  };

  Outbox& outbox_of(const Key& key) const { return attempt_.server.shards.of(key.position).outbox; }
  SignalPointer obstacle(const Wanted& wanted) const;
  bool may_follow(const Wanted& wanted, const OutboxEntry& entry) const;
  void leave_queues();
  bool has_overtaken(const Key& key) const;

  const AdmissionRequest& attempt_;
  RequestWait* const wait_;
  FetchGate& gate_;
  std::vector<Wanted> wanted_;
  // True if the request overwrites each key without reading it, as a plain SET does.
  bool is_plain_ = true;
  bool has_script_ = false;
  std::optional<size_t> puts_before_;  // size of Effects::outbox_puts() when take() was called
};

}  // namespace cobnut
