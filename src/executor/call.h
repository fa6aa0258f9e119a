// Runs one request: asks whether it may run (admission.h), calls the function of its command, and
// lets its changes be recorded. Every way to run a command ends here: batches, commands that waited
// for a shard, EXEC, scripts, clients that waited for a key, and the replay of files.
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
  // The shards that are locked for the request, with their time and their recorder.
  struct Locks {
    int64_t now_ms;
    const ShardSet* shards = nullptr;  // nullptr: not known
    Effects* effects = nullptr;        // nullptr: nobody listens
    // Only for a command with kShares. nullptr: all of its shards are held exclusively.
    ReadContext* reading = nullptr;
  };
  // For a command that runs inside another one: EXEC, or a script.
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

  // CallSite::kRun, for a batch, which is timed as a whole. With Locks::reading this and the next
  // may return Outcome::kNeedsExclusive.
  Outcome run();
  // Runs it for any call site, and heeds CLIENT NO-TOUCH. With `wait`, the caller can wait for
  // stores and the tier. A caller without it must defer the request when it gets Outcome::kWaits.
  Outcome run(CallSite site, const ScriptRights* script = nullptr, RequestWait* wait = nullptr);
  // The same, and measures its duration.
  Outcome run_timed(CallSite site, const ScriptRights* script = nullptr,
                    RequestWait* wait = nullptr);
  // CallSite::kServe: its client has waited, and now one of its keys has something. Measures its
  // duration.
  Outcome serve(const KeyTaker& taker, size_t key);

  uint64_t took_ns() const { return took_ns_; }
  // Counts it, after run_timed().
  void account(CommandClock& clock, bool in_script = false) const;

  Keys keys;
  Reply reply;

 private:
  Outcome refuse(CallSite site, Bytes error);
  bool prepare_reading();
  Outcome perform(const ScriptRights* script, RequestWait* wait);
  template <typename Function>
  Outcome perform_recorded(Function function);
  Outcome perform_watched(const ScriptRights* script, RequestWait* wait);
  Outcome perform_with_tier(const ScriptRights* script, RequestWait* wait);
  Outcome perform_with_stores(const ScriptRights* script, RequestWait* wait, TierGate* tier);
  Outcome perform_whole(const ScriptRights* script, TierGate* tier);
  bool needs_stores();
  bool read_needs_gate(const Key& key, bool is_there) const;
  Outcome perform_importing(const ScriptRights* script, RequestWait* wait);
  Outcome perform_command();
  Outcome perform_plain();  // the same while nobody listens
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
