// The input of the checks in admission.h.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "clients/session.h"
#include "command_api/request.h"
#include "server_state/server.h"

namespace cobnut {

// The place from which a request is checked.
enum class CallSite : uint32_t {
  kRead = 1 << 0,           // a client has sent it, and no shard is held yet
  kRun = 1 << 1,            // it runs for its client: at once, or when its shards are free
  kQueue = 1 << 2,          // MULTI keeps it
  kTransaction = 1 << 3,    // EXEC is about to run all that is queued
  kInTransaction = 1 << 4,  // EXEC runs it
  kScript = 1 << 5,         // a script calls it
  kServe = 1 << 6,          // its client has waited for a key, and now gets something
  kReplay = 1 << 7,         // it is replayed from a file
  kScriptStart = 1 << 8,    // EVAL or FCALL is about to run its script
};

// The result of the checks that run once for a transaction (I36). Its first write decides.
struct TransactionAdmission {
  bool is_granted = false;  // they refuse none of its commands any more
  std::string refusal;      // they have refused a write with this error, and refuse later ones too
  // The refusal is for lack of memory or disk space, so it spares commands without kDenyOom.
  bool refuses_only_growth = false;
};

// How a command that waits inside of a script lets the script's loop serve others.
class ScriptYield {
 public:
  virtual ~ScriptYield() = default;
  virtual void yield_in(const CommandSpec& command) = 0;
};

// What a script may call.
struct ScriptRights {
  bool reads_only = false;
  bool allow_oom = false;
  bool declared_keys_only = false;  // script-keys declared, or a proven script
  bool every_command = false;       // DEBUG SET-DISABLE-DENY-SCRIPTS
  // In cluster mode: the one slot that it may use, or kNoSlot until it has used one (redirects.h).
  // nullptr: any of this node.
  uint32_t* slot = nullptr;
  std::span<const Bytes> keys;                    // its KEYS
  std::span<const uint32_t> declared_slots;       // their slots in order, with declared_keys_only
  std::optional<std::pair<int, Bytes>> only_key;  // MAP.FCALL: its database and name
  TransactionAdmission* admission = nullptr;
  ScriptYield* yield = nullptr;
};

// A request, and what the checks look at.
struct AdmissionRequest {
  const Request& request;
  const Client& client;
  Server& server;
  Keys* keys = nullptr;  // nullptr: no shard is held
  // kTransaction: the flags of all that is queued. kScriptStart: kWrite and kStale, if the script
  // declares that it writes or that it accepts stale data.
  uint64_t queued = 0;
  const ScriptRights* script = nullptr;  // kScript
  uint64_t flags() const { return request.spec->flags | queued; }
  // After CONFIG SET requirepass "" nobody needs a password, not even clients that connected
  // before.
  [[gnu::always_inline]] bool is_authenticated() const {
    if (client.authenticated || (flags() & kNoAuth)) [[likely]]
      return true;
    return server.users.default_is_open();
  }
};

}  // namespace cobnut
