// What EVAL and FCALL share: the stores of scripts and functions, the interpreter of this thread,
// and the scripts that run now.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "command_api/command.h"
#include "script/function_store.h"
#include "script/interpreter.h"
#include "script/script_store.h"
#include "server_state/saver.h"

namespace cobnut {

struct RunningScript {
  enum class Kind : uint8_t { kScript, kFunction };
  const Kind kind;
  const std::string& name;
  const Args args;         // for FUNCTION STATS
  const int64_t began_ms;  // monotonic
  std::atomic<bool> killed{false};
  std::atomic<bool> wrote{false};    // it can't be killed any more
  std::atomic<bool> is_busy{false};  // other clients get BUSY because of it

  // A kill may come from another thread during the first write. It is then too late.
  bool must_end() const {
    return killed.load(std::memory_order_relaxed) && !wrote.load(std::memory_order_relaxed);
  }
};

// Any thread. A script ends on the thread on which it began.
class RunningScripts {
 public:
  void begin(RunningScript& script);
  void end(RunningScript& script);  // before it dies
  // The same for MAP.FCALL, which kill() ends between two keys, whatever the kind.
  void begin_walk(std::atomic<bool>& is_killed);
  void end_walk(std::atomic<bool>& is_killed);
  // Ends all slow scripts of this kind that have written nothing yet. An error if that is none;
  // empty: done. A script is slow once it has run for `threshold_ms`. With a threshold of 0 all
  // are, except those that have only just begun beside a slower one.
  Bytes kill(RunningScript::Kind kind, int64_t threshold_ms);
  // Whether a script of this kind still runs that began at or before this monotonic time.
  bool has_begun_by(RunningScript::Kind kind, int64_t clock_ms);
  // Shows the function that runs longest. False: none runs.
  bool with_function(const std::function<void(const RunningScript&)>& show);

 private:
  // Each thread has a list of its own, up to so many threads. So calls share no cache line.
  static constexpr size_t kLists = 64;
  struct alignas(64) List {
    Mutex mutex;
    std::vector<RunningScript*> scripts GUARDED_BY(mutex);
  };

  List& own_list();
  void for_each(const std::function<void(RunningScript&)>& visit);

  std::array<List, kLists> lists_;
  Mutex mutex_;
  std::vector<std::atomic<bool>*> walks_ GUARDED_BY(mutex_);
};

RunningScripts& running_scripts();
ScriptStore& script_store();
FunctionStore& function_store();
// As find() of these stores, for those who call what they find (thread_cache.h).
std::shared_ptr<const Script> script_to_call(Bytes sha);  // in upper or lower case
std::shared_ptr<const Script> script_with_text(Bytes text);
std::shared_ptr<const LuaFunction> function_to_call(Bytes name);
// The limit for each of three kinds of code: loaded scripts, scripts of EVAL, and libraries. The
// keys do not lower it, so a full cache still loads scripts. Replayed commands have no limit.
size_t code_bytes_max(const Context& cx);
// Fails if this one text exceeds `bytes_max`, or if the process lacks the memory to copy it.
Status check_code_size(Bytes text, size_t bytes_max);
// Compiles a script unless it is known, tries to prove it, and puts it into the store.
Result<std::shared_ptr<const Script>> load_script(Bytes text, bool stays,
                                                  size_t bytes_max = SIZE_MAX);
// An interpreter of this thread, with all functions loaded, that nobody else uses meanwhile: other
// scripts may yield on the same loop.
class InterpreterLease {
 public:
  InterpreterLease();
  ~InterpreterLease();
  InterpreterLease(const InterpreterLease&) = delete;
  InterpreterLease& operator=(const InterpreterLease&) = delete;
  Interpreter* operator->() { return &pooled_->interpreter; }

 private:
  friend void trim_interpreters();

  struct Pooled {
    Pooled();
    ~Pooled();
    // These two return false if the interpreter should be destroyed instead, which frees all its
    // memory.
    bool forget_removed_scripts();
    bool follow_libraries();
    void exchange_libraries(const FunctionStore::Libraries& changed);

    Interpreter interpreter;
    uint64_t removals = script_store().removals();       // how many it has seen
    uint64_t functions = function_store().generation();  // the generation that it has loaded
    FunctionStore::Libraries libraries;                  // those that it has loaded
    bool has_unloaded = false;  // the variables of a library await the collector
  };
  static thread_local std::vector<std::unique_ptr<Pooled>> idle_;
  std::unique_ptr<Pooled> pooled_;
};

// Runs a library in an interpreter of its own, so that it can be put into the store. A client's
// must load. One that a file of this server holds may not, since other versions have accepted other
// code: it keeps its code and gets no functions, and a warning says why.
Result<Library> open_library(Bytes code, bool is_stored);

// Each loop calls this now and then, and after a flush. So scripts and functions that are gone take
// no memory of a loop that runs no others.
void trim_interpreters();
// Makes each loop call trim_interpreters(). The calling loop does so before its next command.
void trim_all_interpreters(const Server& server);
// Memory of the interpreters of all threads: compiled scripts, and what functions keep.
size_t interpreter_bytes();

// Whether this request of EVAL or its kin meets the conditions of the script's proof.
bool meets_conditions(const Script& script, std::span<const Bytes> argv);
// Whether the script uses only its KEYS in this request.
inline bool is_proven_call(const Script& script, std::span<const Bytes> argv) {
  return script.is_always_proven || (!script.conditions.empty() && meets_conditions(script, argv));
}

// The first step of EVAL and FCALL: MONITOR shows them ahead of the commands that they call.
void show_script_to_monitors(const Context& cx, Args args);
// The rest of EVAL and FCALL, once the script is known.
void run_script(Context& cx, Args args, const Script& script);
void run_function(Context& cx, Args args, const LuaFunction& function);

// -- for the rows of both
// At home, since a command that the script calls may need its session.
constexpr uint64_t kRunsScript =
    kNoscript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kAtHome | kMayYield;
constexpr KeySpec kScriptKeysAt = {.first = 3, .last = -1, .step = 1, .count_at = 2};
// The shards of KEYS. A script with the script lock adds others later
// (executor/locks/command_locks.h).
void script_shards(const Server& server, Args args, ShardSet& wanted);
// For commands that remove or replace scripts or libraries: all shards. So they have the first
// (I20), and cannot run between two scripts of an EXEC (I36).
// Route::kAll would not do: a start repeats such a command once for each group of shards.
void script_change_shards(const Server& server, Args args, ShardSet& wanted);

}  // namespace cobnut
