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
  kRead = 1 << 0,   // A client has sent the request, and no shard is held yet.
  kRun = 1 << 1,    // The request runs for its client, at once or after waiting for its shards.
  kQueue = 1 << 2,  // The request is being queued after MULTI.
  kTransaction = 1 << 3,    // EXEC is about to run its whole queue.
  kInTransaction = 1 << 4,  // EXEC runs one queued request.
  kScript = 1 << 5,         // A script calls the command.
  kServe = 1 << 6,          // A blocked client is served, because its key now has data.
  kReplay = 1 << 7,         // The request is replayed from a file.
  kScriptStart = 1 << 8,    // EVAL or FCALL is about to run its script.
};

// The result of the checks that run only once for a transaction (I36). It is fixed at the
// transaction's first write.
struct TransactionAdmission {
  bool is_granted = false;  // true once these checks can no longer refuse the transaction
  std::string refusal;      // the error that refused a write, which later writes get too
  // True if `refusal` is for lack of memory or disk space. It then applies only to commands with
  // kDenyOom.
  bool refuses_only_growth = false;
  // For transaction_memory.h: an upper estimate of its values, and how much it had taken in all
  // when the process was last measured.
  size_t grown_bytes = 0, measured_at_bytes = 0;
};

// Lets a command that waits inside a script yield, so that the loop can serve other clients.
class ScriptYield {
 public:
  virtual ~ScriptYield() = default;
  virtual void yield_in(const CommandSpec& command) = 0;
};

// The restrictions on the commands that a script may call.
struct ScriptRights {
  bool reads_only = false;
  bool allow_oom = false;
  // True if the script may use only the slots of its KEYS. It is set by `script-keys declared`, or
  // if the script is proven to use only its KEYS.
  bool declared_keys_only = false;
  bool every_command = false;  // true after DEBUG SET-DISABLE-DENY-SCRIPTS
  // In cluster mode, points to the only slot that the script may use, which is kNoSlot until it has
  // used one (redirects.h). nullptr means that it may use any slot of this node.
  uint32_t* slot = nullptr;
  std::span<const Bytes> keys;  // the script's KEYS
  // The sorted slots of `keys`. They are set only if declared_keys_only is true.
  std::span<const uint32_t> declared_slots;
  // For MAP.FCALL, the database and name of the only key that the script may use.
  std::optional<std::pair<int, Bytes>> only_key;
  TransactionAdmission* admission = nullptr;
  ScriptYield* yield = nullptr;
};

// A request, with the context that the admission checks need.
struct AdmissionRequest {
  const Request& request;
  const Client& client;
  Server& server;
  Keys* keys = nullptr;  // nullptr if no shard is held
  // Extra command flags. For CallSite::kTransaction, these are the flags of all queued commands.
  // For kScriptStart, they are kWrite if the script declares that it writes, and kStale if it
  // accepts stale data.
  uint64_t queued = 0;
  const ScriptRights* script = nullptr;  // set only for CallSite::kScript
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
