// Decides whether a write to a map with a store may run now. It refuses writes that the store could
// not apply, and makes the request wait while the outbox is full or is being drained, or while
// the database has yet to compute a default that it builds on.
//
// An object serves one attempt to run one request. Owner: the thread that holds its shards.
#pragma once

#include <string>

#include "command_api/key_access.h"
#include "executor/admission/admission_request.h"
#include "executor/waits/request_wait.h"
#include "server_state/store.h"

namespace cobnut {

class WriteChecks {
 public:
  // `gate` is used to make the request wait. `wait` is nullptr if the request runs in a batch.
  WriteChecks(const AdmissionRequest& attempt, RequestWait* wait, FetchGate& gate)
      : attempt_(attempt), wait_(wait), gate_(gate) {}

  // check() and check_script() return the error that refuses the request. They return an empty
  // string if the request may run, or if `gate` makes it wait.
  // REQUIRES: the store accepts writes, and the command writes to this key of the store.
  std::string check(Store& store, const KeyAccess& access, int64_t now_ms);
  // A script cannot wait for keys that it has not declared. So if its writes to such keys have
  // filled an outbox, this makes its next run wait for room.
  std::string check_script(const CommandSpec& spec, const Args& args);
  void note_run();  // call it after the request has run

 private:
  std::string check_fields(Store& store, const KeyAccess& access, int64_t now_ms);
  std::string check_defaults(Store& store, const KeyAccess& access, int64_t now_ms);
  std::string check_room(Store& store, const Key& key, int64_t now_ms);
  template <typename Condition>
  bool is_late_while(Store& store, int64_t now_ms, Condition condition);

  const AdmissionRequest& attempt_;
  RequestWait* const wait_;
  FetchGate& gate_;
  std::vector<uint64_t> script_hashes_;  // one hash for each script that the request runs
  size_t puts_before_ = 0;               // size of Effects::outbox_puts() before the request ran
};

}  // namespace cobnut
