// The scripts of the process by the SHA-1 of their text: those of SCRIPT LOAD stay, of those of
// EVAL the kEvalMax that were used last. Each of the two kinds has a limit in bytes. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "base/result.h"
#include "script/proof/condition.h"

namespace cobnut {

// What the first line of a script says: "#!lua flags=no-writes,allow-oom".
struct ScriptFlags {
  bool declared = false;  // there is such a line
  bool no_writes = false;
  bool allow_oom = false;
  bool allow_stale = false;
  bool no_cluster = false;
  bool allow_cross_slot_keys = false;
};

struct Script {
  uint64_t id = 0;  // no other script ever has it
  std::string sha;
  std::string text;
  size_t body_at = 0;  // after the line that says the flags
  ScriptFlags flags;
  bool is_always_proven = false;  // each call uses only its KEYS (proof/key_proof.h)
  bool calls_time = false;        // known only if there is a proof
  // If there are any, a call whose ARGV meets them all uses only its KEYS.
  std::vector<ProofCondition> conditions;
  Bytes body() const { return Bytes(text).substr(body_at); }
};

std::string script_sha(Bytes text);
Result<ScriptFlags> script_flags(Bytes text);  // reads the first line
Result<Script> make_script(Bytes text);

// What a script or a library counts as: its text, and a guess for the structures around it.
inline size_t stored_code_bytes(Bytes text) { return 512 + text.size(); }
// The error for code above its limit. `what` names its kind, such as "loaded scripts".
Error too_much_code(Bytes what, size_t bytes_max);

class ScriptStore {
 public:
  static constexpr size_t kEvalMax = 500;

  // nullptr: none of this name.
  std::shared_ptr<const Script> find(Bytes sha);
  // Returns nullptr if the scripts that stay would exceed `bytes_max`. Others are evicted there.
  std::shared_ptr<const Script> add(Script script, bool stays, size_t bytes_max = SIZE_MAX);
  void flush();
  // Grows when a script comes or goes. Between two such changes one find() marks a script as used.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

  size_t count();
  uint64_t evicted() const { return evicted_.load(std::memory_order_relaxed); }
  void reset_evicted() { evicted_.store(0, std::memory_order_relaxed); }
  size_t bytes();

  // Interpreters forget what they have compiled when its script is gone. removals() grows with
  // each script that goes.
  uint64_t removals() const { return removals_.load(std::memory_order_acquire); }
  // The ids of those that went since there were `seen` removals. Nothing: too many are gone, so
  // that forgetting all is simpler.
  std::optional<std::vector<uint64_t>> removed_since(uint64_t seen);

 private:
  struct Entry {
    std::shared_ptr<const Script> script;
    std::list<std::string>::iterator used;  // in used_; its end: the script stays
  };

  void evict_oldest() NEEDS(mutex_);

  Mutex mutex_;
  std::map<std::string, Entry, std::less<>> scripts_ GUARDED_BY(mutex_);
  std::list<std::string> used_ GUARDED_BY(mutex_);  // scripts from EVAL, the latest last
  std::atomic<uint64_t> evicted_{0};
  std::deque<uint64_t> removed_ GUARDED_BY(mutex_);  // the latest last, up to kEvalMax
  std::atomic<uint64_t> removals_{0};
  std::atomic<uint64_t> generation_{0};
  size_t staying_bytes_ GUARDED_BY(mutex_) = 0;
  size_t used_bytes_ GUARDED_BY(mutex_) = 0;  // the scripts in used_
};

}  // namespace cobnut
