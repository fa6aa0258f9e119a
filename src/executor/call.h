// Runs one request: checks whether it may run (admission.h), calls the command's function, and
// records its changes. Every command runs through this class, whether it comes from a batch, a
// shard's queue, EXEC, a script, a blocked client or the replay of a file.
#pragma once

#include <cstddef>
#include <cstdint>

#include "executor/admission/admission.h"
#include "resp/output.h"

namespace cobnut {

class ModeScope;
class ReadContext;
class CommandClock;
class TierGate;
struct KeyTaker;
struct RequestWait;

class Call {
 public:
  // The shards that are locked for the request, their current time, and the Effects that records
  // their changes.
  struct Locks {
    int64_t now_ms;
    const ShardSet* shards = nullptr;  // nullptr if the set of locked shards is not known
    Effects* effects = nullptr;        // nullptr if changes are not being recorded
    // Context for reading under shared locks, which only a command with kShares may do. It is
    // nullptr if all shards of the request are locked exclusively.
    ReadContext* reading = nullptr;
  };
  // Returns the locks of EXEC or a script, for a command that runs inside it.
  static Locks locks_of(const Context& cx) {
    return {cx.keys.now_ms(), cx.keys.held(), cx.keys.effects()};
  }

  // REQUIRES: the shards of the request's route are held. All arguments outlive the call.
  Call(Server& server, const Request& request, const Client& client, const Locks& held,
       Output& output)
      : keys(server.shards, client.db, held.now_ms, held.shards, held.effects, held.reading),
        reply(output, client.resp),
        server_(server),
        request_(request),
        client_(client) {}

  // Runs a request of a batch, with CallSite::kRun. It does not time the request, because the batch
  // does that. If Locks::reading is set, both overloads may return Outcome::kNeedsExclusive.
  Outcome run();
  // Runs the request for any call site, and honours CLIENT NO-TOUCH. A caller that can wait for
  // stores and the tier passes `wait`. Any other caller must defer the request if the result is
  // Outcome::kWaits.
  Outcome run(CallSite site, const ScriptRights* script = nullptr, RequestWait* wait = nullptr);
  // Calls run(site, script, wait), and measures its duration for took_ns().
  Outcome run_timed(CallSite site, const ScriptRights* script = nullptr,
                    RequestWait* wait = nullptr);
  // Runs the command of a blocked client, now that the key with index `key` has data for it
  // (CallSite::kServe). Measures its duration for took_ns().
  Outcome serve(const KeyTaker& taker, size_t key);

  uint64_t took_ns() const { return took_ns_; }
  // Adds the command to the statistics. Call it after run_timed().
  void account(CommandClock& clock, bool in_script = false) const;

  Keys keys;
  Reply reply;

 private:
  Outcome refuse(CallSite site, Bytes error);
  bool prepare_reading();
  Outcome perform(const ScriptRights* script, RequestWait* wait);
  template <typename Function>
  Outcome perform_recorded(Function function);
  Outcome perform_recorded_read();
  Outcome perform_watched(const ScriptRights* script, RequestWait* wait);
  Outcome perform_with_tier(const ScriptRights* script, RequestWait* wait);
  Outcome perform_with_stores(const ScriptRights* script, RequestWait* wait, TierGate* tier);
  Outcome perform_whole(const ScriptRights* script, TierGate* tier);
  bool needs_stores();
  bool read_needs_gate(const Key& key, bool is_there) const;
  Outcome perform_importing(const ScriptRights* script, RequestWait* wait);
  Outcome perform_command();
  Outcome perform_plain();  // perform_command() for when changes are not being recorded
  Awaits awaits_of_keys(const Effects& effects) const;
  Context context();
  void add_own_shards(ModeScope& scope);

  Server& server_;
  const Request& request_;
  const Client& client_;
  Outcome outcome_ = Outcome::kRejected;
  uint64_t took_ns_ = 0;
};

}  // namespace cobnut
