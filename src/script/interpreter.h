// A Lua interpreter with what Redis gives its scripts. Each loop has one for each script that it
// runs at the same time, so scripts of several loops run at once if they hold different shards.
//
// A script runs to its end, while its shards are held. Every few thousand instructions the host is
// asked whether the script was killed. Its memory has a limit, beyond which it gets an error.
//
// Lua ends the process when an error happens outside of a protected call, and most of its functions
// may have an error, because they take memory. So everything here runs inside of protect(). An
// error jumps over the end of functions: what it passes may own nothing.
// Owner: one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "memory/reservation.h"
#include "resp/reply.h"
#include "script/function_store.h"
#include "script/host.h"
#include "script/lua.h"
#include "script/proof/key_proof.h"

namespace cobnut {

// What a Lua table is apart from its values.
// The shape changes when a table gets a metatable, or a key that it has no room for. While the
// shape of a new array stays the same, only the values of its elements can have changed.
struct TableShape {
  const void* metatable;
  const void* hash_part;  // all tables without one share an empty one
  int array_size;

  bool operator==(const TableShape&) const = default;
};

class Interpreter {
 public:
  // Bytes that scripts and the variables of functions may take. A running script has so much less
  // as those of other interpreters have grown by since they began. Idle interpreters do not count,
  // since only their own threads could collect their garbage.
  static constexpr size_t kMemoryMax = size_t{1} << 30;

  Interpreter();
  ~Interpreter();
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // Compiles a script, keeps it for run(), and tries to prove it. The error is Lua's:
  // "user_script:1: ...".
  Result<KeyProof> compile(const Script& script, const CommandTable& commands);
  // Runs a script and writes its reply. Compiles it if need be.
  void run(const Script& script, std::span<const Bytes> keys, std::span<const Bytes> arguments,
           ScriptHost& host, Reply& reply);
  void forget_script(uint64_t id);
  void forget_scripts();  // also frees all garbage

  // How long a library may take to load: a new one, and one that was accepted before.
  static constexpr int64_t kNewLibraryMs = 500, kKnownLibraryMs = 30'000;
  // Runs the code of a library, which registers its functions. Fills in which they are.
  Status load_library(Library& library, int64_t longest_ms = kNewLibraryMs);
  void unload_library(const Library& library);  // its variables become garbage
  void collect_all_garbage();
  // REQUIRES: its library is loaded.
  void run_function(const LuaFunction& function, std::span<const Bytes> keys,
                    std::span<const Bytes> arguments, ScriptHost& host, Reply& reply);

  // What functions keep in their variables leaves no room for others: a new interpreter has to
  // take the place of this one.
  bool is_full() const { return is_full_; }
  void set_memory_max(size_t bytes) { script_memory_max_ = bytes; }  // for tests
  // Any thread.
  size_t memory_bytes() const { return memory_.load(std::memory_order_relaxed); }

 private:
  // A run of a script or a function, as its errors name it.
  struct Run {
    const std::string& name;
    Reply& reply;
    bool answers = false;  // the reply is being written
  };

  // KEYS or ARGV. A script cannot keep anything beyond its end, so the next one may get the same
  // table with other texts in it.
  struct ArgArray {
    int name = 0, table = 0;          // their numbers in the registry
    std::optional<TableShape> shape;  // as the table was when new; nothing: do not use it again
  };

  static Interpreter& of(lua_State* lua);
  static void* allocate(void* self, void* block, size_t before, size_t size);
  bool reserve_memory(size_t bytes, size_t block_bytes);
  void limit_memory();
  void end_reservation();
  void open();

  // Calls body(), which may use Lua. The error is the reason why it did not come to its end.
  template <typename Body>
  Status protect(Body body) {
    static_assert(std::is_trivially_destructible_v<Body>);
    body_ = &body;
    run_body_ = [](void* of_caller) { (*static_cast<Body*>(of_caller))(); };
    return run_protected();
  }
  static int enter(lua_State* lua);
  Status run_protected();

  // -- while a script runs
  static void on_count(lua_State* lua, lua_Debug* at);
  void look(lua_State* lua);
  void stop_at_next_line(lua_State* lua, Bytes error);
  void push_script(const Script& script);
  void set_arg_array(ArgArray& array, std::span<const Bytes> texts);
  // Before code of a library runs: it can reach the globals of scripts, and keep what it finds.
  void give_up_arg_arrays() { keys_.shape = argv_.shape = std::nullopt; }
  void begin(ScriptHost& host);
  void call_and_answer(Run& run, int arguments);
  void write_error(Run& run);
  void end(Run& run, const Status& status);
  void collect_garbage();

  // -- what scripts call (interpreter_calls.cc)
  static void add_redis(lua_State* lua);
  static void push_loading_redis(lua_State* lua);
  static int log(lua_State* lua);
  static int call(lua_State* lua);
  static int pcall(lua_State* lua);
  static int may_run(lua_State* lua);
  static int set_resp(lua_State* lua);
  static int control_collector(lua_State* lua);
  static int add_traceback(lua_State* lua);
  static int register_function(lua_State* lua);
  int generic_call(lua_State* lua, bool raises);

  // Values that are always there, by their numbers in the registry.
  struct RegistryRefs {
    int scripts, callbacks;  // id of a script, name of a function -> compiled function
    int globals;             // the unprotected globals of scripts
    int traceback, enter;    // the functions of these names
  };

  // Lua's memory. Scripts have a limit; what is done for them before and afterwards has none.
  std::atomic<size_t> memory_{0};
  size_t script_memory_max_ = kMemoryMax;
  size_t memory_max_ = SIZE_MAX;  // now
  size_t reserved_ = 0;           // bytes that the running script has taken from the shared limit
  std::optional<MemoryReservation> growth_;  // for the latest step by which the script has grown
  size_t collect_from_ = kMemoryMax / 4;     // bytes, at which all garbage goes at once
  bool ran_out_ = false, is_full_ = false;
  lua_State* lua_ = nullptr;
  RegistryRefs refs_{};
  ArgArray keys_, argv_;
  void* body_ = nullptr;
  void (*run_body_)(void*) = nullptr;

  ScriptHost* host_ = nullptr;  // set while a script runs
  int instructions_ = 0;        // between two looks
  int64_t looked_ms_ = 0;
  bool running_function_ = false;
  bool collector_changed_ = false;  // by collectgarbage()
  int resp_ = 2;                    // redis.setresp()
  bool calling_ = false;            // within redis.call

  Library* loading_ = nullptr;  // set while a library registers its functions
  LuaFunction registering_;
  std::set<std::string> registered_;  // the names of its functions, in lower case
  int64_t loading_until_ms_ = 0;
};

}  // namespace cobnut
