// A run of a script goes through these steps, all inside of protect():
//
//   begin            sets the limit of memory, and the hook that looks after the script
//   push_script      takes the compiled function, or compiles the text
//   set_arg_array        fills KEYS and ARGV
//   call_and_answer  runs it, and turns its result or its error into the reply
//   end              outside of protect(): takes the limits away and collects garbage if need be
//
// While the script runs, look() asks the host every few milliseconds whether it was killed. What
// scripts call of the server is in interpreter_calls.cc, and how libraries of functions are loaded
// in interpreter_functions.cc.
#include "script/interpreter.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/clock.h"
#include "base/errors.h"
#include "base/log.h"
#include "script/convert.h"
#include "script/libraries.h"
#include "script/lua_strings.h"
#include "script/sandbox.h"

namespace cobnut {
namespace {

constexpr int kInstructionsMin = 100, kInstructionsMax = 100'000;  // between two looks
constexpr int kInstructionsAtFirst = 1000;
constexpr int64_t kLookEveryMs = 5;
// Lua's own settings of the collector, which a script may change for itself.
constexpr int kCollectorPausePercent = 200, kCollectorSpeedPercent = 200;
constexpr const char* kChunkName = "@user_script";

// A script may grow by one step without a reservation. So most scripts write to nothing that
// threads share, and never fail because of another one.
constexpr size_t kReserveStepBytes = 1 << 20;
std::atomic<size_t> reserved_by_scripts{0};  // bytes

constexpr int kEnterPlace = 1;  // the function enter() on the outermost stack

// Takes a value off the stack, for keeping.
int keep(lua_State* lua) { return luaL_ref(lua, LUA_REGISTRYINDEX); }
void push_kept(lua_State* lua, int number) { lua_rawgeti(lua, LUA_REGISTRYINDEX, number); }

// Stores `texts` as the elements of the table on top of the stack.
void set_elements(lua_State* lua, std::span<const Bytes> texts) {
  for (size_t i = 0; i < texts.size(); i++) {
    push_text(lua, texts[i]);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void push_array(lua_State* lua, std::span<const Bytes> texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  set_elements(lua, texts);
}

// A field of the table at `index`, which stays on the stack; empty if it is no text. Metamethods of
// an error object have no say.
Bytes push_text_field(lua_State* lua, int index, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, index);
  if (lua_isstring(lua, -1) == 0) return {};
  return text_at(lua, -1);
}

int panic(lua_State* lua) {
  const char* const text = lua_tostring(lua, -1);
  log::warning("script", "Lua error outside of a protected call: {}",
               text != nullptr ? log::user_data(text, SIZE_MAX) : "no text");
  abort();
}

// Lua's API does not tell the shape, so this reads the table itself, in the layout of Lua 5.1.5.
// REQUIRES: there is a table at `index`.
TableShape shape_at(lua_State* lua, int index) {
  struct {
    void* next;
    uint8_t type, marked, flags, hash_size_log;
    void *metatable, *array, *hash_part, *last_free, *gray_next;
    int array_size;
  } table;
  static_assert(sizeof table == 64);
  memcpy(&table, lua_topointer(lua, index), sizeof table);
  return {table.metatable, table.hash_part, table.array_size};
}

}  // namespace

// ---- memory, and the door to Lua

void* Interpreter::allocate(void* self, void* block, size_t before, size_t size) {
  auto& of = *static_cast<Interpreter*>(self);
  const size_t memory = of.memory_.load(std::memory_order_relaxed);
  if (size == 0) {
    free(block);
    of.memory_.store(memory - before, std::memory_order_relaxed);
    return nullptr;
  }
  if (size > before && memory + (size - before) > of.memory_max_ &&
      !of.reserve_memory(memory + (size - before), size)) {
    of.ran_out_ = true;
    return nullptr;
  }
  void* const moved =
      block == nullptr ? malloc(size) : realloc(block, size);  // the first is quicker
  if (moved == nullptr) return size <= before ? block : nullptr;
  of.memory_.store(memory + size - before, std::memory_order_relaxed);
  return moved;
}

// Raises memory_max_ to at least `bytes`, for a block of `block_bytes`. False: the other running
// scripts or the process leave no room for that.
[[gnu::noinline]] bool Interpreter::reserve_memory(size_t bytes, size_t block_bytes) {
  if (bytes > script_memory_max_) return false;
  const size_t more = std::min(bytes + kReserveStepBytes, script_memory_max_) - memory_max_;
  if (!growth_.emplace(reserved_).take(std::max(more, block_bytes))) return false;
  size_t of_all = reserved_by_scripts.load();
  do {
    if (bytes + (of_all - reserved_) > script_memory_max_) return false;
  } while (!reserved_by_scripts.compare_exchange_weak(of_all, of_all + more));
  reserved_ += more;
  memory_max_ += more;
  return true;
}

void Interpreter::limit_memory() {
  memory_max_ = std::min(memory_bytes() + kReserveStepBytes, script_memory_max_);
}

void Interpreter::end_reservation() {
  growth_.reset();
  if (reserved_ > 0) reserved_by_scripts.fetch_sub(std::exchange(reserved_, 0));
}

Interpreter& Interpreter::of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<Interpreter*>(self);
}

Interpreter::Interpreter() : lua_(lua_newstate(allocate, this)) {
  ASSERT(lua_ != nullptr);
  use_own_string_table();
  const int status = lua_cpcall(
      lua_,
      [](lua_State* lua) {
        of(lua).open();
        return 0;
      },
      nullptr);
  ASSERT_EQ(status, 0);
  lua_atpanic(lua_, panic);
  push_kept(lua_, refs_.enter);
  ASSERT_EQ(lua_gettop(lua_), kEnterPlace);
  ASSERT(lua_iscfunction(lua_, kEnterPlace) != 0);
}

Interpreter::~Interpreter() { lua_close(lua_); }

void Interpreter::open() {
  lua_State* const lua = lua_;
  open_sandbox(lua, add_redis);
  lua_getfield(lua, -1, "__redis__err__handler");
  refs_.traceback = keep(lua);
  refs_.globals = keep(lua);
  lua_newtable(lua);
  refs_.scripts = keep(lua);
  lua_newtable(lua);
  refs_.callbacks = keep(lua);
  for (const auto& [array, name] : {std::pair(&keys_, "KEYS"), std::pair(&argv_, "ARGV")}) {
    lua_pushstring(lua, name);
    array->name = keep(lua);
    lua_newtable(lua);
    array->table = keep(lua);
  }
  lua_pushcfunction(lua, enter);
  refs_.enter = keep(lua);
  // Lua makes this text outside of a protected call, unless it is there.
  lua_pushliteral(lua, "error in error handling");
  keep(lua);
  push_loading_redis(lua);
  open_function_globals(lua);
}

int Interpreter::enter(lua_State* lua) {
  Interpreter& self = of(lua);
  self.run_body_(self.body_);
  return 0;
}

Status Interpreter::run_protected() {
  lua_pushvalue(lua_, kEnterPlace);
  if (lua_pcall(lua_, 0, 0, 0) == 0) return Ok{};
  const char* const text = lua_type(lua_, -1) == LUA_TSTRING ? lua_tostring(lua_, -1) : nullptr;
  Error error{text != nullptr ? text : "execution failure"};
  lua_settop(lua_, kEnterPlace);
  return error;
}

// ---- looking after a script

void Interpreter::on_count(lua_State* lua, lua_Debug*) { of(lua).look(lua); }

void Interpreter::look(lua_State* lua) {
  if (loading_ != nullptr) {
    if (monotonic_clock_ms() >= loading_until_ms_)
      stop_at_next_line(lua, "ERR FUNCTION LOAD timeout");
    return;
  }
  if (host_ == nullptr) return;
  if (host_->is_killed()) {
    return stop_at_next_line(lua, running_function_ ? err::kFunctionKilled : err::kScriptKilled);
  }
  // An instruction may call a function that takes long.
  const int64_t now_ms = monotonic_clock_ms();
  const bool late = looked_ms_ != 0 && now_ms - looked_ms_ > kLookEveryMs;
  looked_ms_ = now_ms;
  const int next =
      std::clamp(late ? instructions_ / 8 : instructions_ * 2, kInstructionsMin, kInstructionsMax);
  if (next != instructions_) lua_sethook(lua, on_count, LUA_MASKCOUNT, instructions_ = next);
}

// The script may catch the error, so it gets another one at each line.
void Interpreter::stop_at_next_line(lua_State* lua, Bytes error) {
  lua_sethook(lua, on_count, LUA_MASKLINE | LUA_MASKCOUNT, 1);
  raise_error(lua, error);
}

void Interpreter::begin(ScriptHost& host) {
  resp_ = 2;
  host_ = &host;
  ran_out_ = false;
  limit_memory();
  looked_ms_ = 0;
  instructions_ = kInstructionsAtFirst;
  lua_sethook(lua_, on_count, LUA_MASKCOUNT, instructions_);
}

// The function and its arguments are on top, the handler of errors is at 1.
void Interpreter::call_and_answer(Run& run, int arguments) {
  const int status = lua_pcall(lua_, arguments, 1, 1);
  lua_sethook(lua_, nullptr, 0, 0);
  run.answers = true;
  memory_max_ = SIZE_MAX;
  status == 0 ? reply_with_top(lua_, resp_, run.reply) : write_error(run);
}

void Interpreter::write_error(Run& run) {
  if (!lua_istable(lua_, -1)) {  // no memory, or an error in the handler of errors
    const char* const text = lua_tostring(lua_, -1);
    return run.reply.error_format("ERR Error running script %s, %.100s", run.name.c_str(),
                                  text != nullptr ? text : "execution failure");
  }
  const int object = lua_gettop(lua_);
  const Bytes error = push_text_field(lua_, object, "err");
  const Bytes source = push_text_field(lua_, object, "source");
  const Bytes line = push_text_field(lua_, object, "line");
  lua_pushstring(lua_, kCountedField);
  lua_rawget(lua_, object);
  const bool counted = lua_toboolean(lua_, -1) != 0;
  if (counted && host_ != nullptr) host_->note_uncaught(error);
  std::string text(error.empty() ? Bytes("ERR execution failure") : error);
  if (!source.empty() && !line.empty()) {
    text += " script: " + run.name + ", on ";
    (text += source) += ':';
    (text += line) += '.';
  }
  for (char& c : text) {
    if (c == '\r' || c == '\n') c = ' ';
  }
  counted ? run.reply.error_again(text) : run.reply.script_error(text);
}

void Interpreter::end(Run& run, const Status& status) {
  memory_max_ = SIZE_MAX;
  host_ = nullptr;
  running_function_ = false;
  lua_sethook(lua_, nullptr, 0, 0);
  if (!status.ok() && run.answers) {
    run.reply.output().cut();
  } else if (!status.ok()) {
    run.reply.error("ERR Error running script " + run.name + ", " + status.error());
  }
  growth_.reset();
  collect_garbage();
  end_reservation();
}

// Lua's collector works in steps while scripts run. All garbage is collected at once only if it
// might leave the next script or the process without memory. Lua lets garbage double its memory.
void Interpreter::collect_garbage() {
  if (collector_changed_) {
    collector_changed_ = false;
    lua_gc(lua_, LUA_GCSETPAUSE, kCollectorPausePercent);
    lua_gc(lua_, LUA_GCSETSTEPMUL, kCollectorSpeedPercent);
    lua_gc(lua_, LUA_GCRESTART, 0);
  }
  const bool crowds_process = reserved_ > 0 && !MemoryReservation().take(2 * memory_bytes());
  if (ran_out_ || crowds_process || memory_bytes() > collect_from_) {
    static_cast<void>(protect([this] { lua_gc(lua_, LUA_GCCOLLECT, 0); }));
    collect_from_ = std::max(kMemoryMax / 4, memory_bytes() + memory_bytes() / 2);
    is_full_ = std::exchange(ran_out_, false) && memory_bytes() > script_memory_max_ / 2;
  }
}

// ---- scripts

// Pushes the compiled script, which has the globals of scripts: its last run may have changed them.
void Interpreter::push_script(const Script& script) {
  const auto id = static_cast<lua_Number>(script.id);
  push_kept(lua_, refs_.scripts);
  lua_pushnumber(lua_, id);
  lua_rawget(lua_, -2);
  if (lua_isnil(lua_, -1)) {
    lua_pop(lua_, 1);
    if (compile_text(lua_, script.body(), kChunkName) != 0) lua_error(lua_);
    lua_pushnumber(lua_, id);
    lua_pushvalue(lua_, -2);
    lua_rawset(lua_, -4);
  }
  lua_remove(lua_, -2);
  lua_pushvalue(lua_, LUA_GLOBALSINDEX);
  lua_setfenv(lua_, -2);
}

Result<KeyProof> Interpreter::compile(const Script& script, const CommandTable& commands) {
  KeyProof proof;
  limit_memory();
  const Status compiled = protect([&] {
    push_script(script);
    proof = prove_keys(lua_, commands);
  });
  memory_max_ = SIZE_MAX;
  collect_garbage();
  end_reservation();
  RETURN_IF_ERROR(compiled);
  return proof;
}

// Sets the global KEYS or ARGV. A new table for each run would be most of a short script's garbage.
void Interpreter::set_arg_array(ArgArray& array, std::span<const Bytes> texts) {
  if (array.shape && std::cmp_equal(array.shape->array_size, texts.size())) {
    push_kept(lua_, array.table);
    const bool is_like_new = shape_at(lua_, -1) == *array.shape;
    if (is_like_new) set_elements(lua_, texts);
    lua_pop(lua_, 1);
    if (is_like_new) return;
  }
  array.shape.reset();  // memory may run out below
  push_kept(lua_, refs_.globals);
  push_kept(lua_, array.name);
  push_array(lua_, texts);
  const TableShape shape = shape_at(lua_, -1);
  lua_pushvalue(lua_, -1);
  lua_rawseti(lua_, LUA_REGISTRYINDEX, array.table);
  lua_rawset(lua_, -3);
  lua_pop(lua_, 1);
  array.shape = shape;
}

void Interpreter::run(const Script& script, std::span<const Bytes> keys,
                      std::span<const Bytes> arguments, ScriptHost& host, Reply& reply) {
  Run run{.name = script.sha, .reply = reply};
  const Status status = protect([&] {
    begin(host);
    push_kept(lua_, refs_.traceback);
    push_script(script);
    set_arg_array(keys_, keys);
    set_arg_array(argv_, arguments);
    call_and_answer(run, 0);
  });
  end(run, status);
}

void Interpreter::forget_script(uint64_t id) {
  static_cast<void>(protect([this, id] {
    push_kept(lua_, refs_.scripts);
    lua_pushnumber(lua_, static_cast<lua_Number>(id));
    lua_pushnil(lua_);
    lua_rawset(lua_, -3);
  }));
}

void Interpreter::forget_scripts() {
  static_cast<void>(protect([this] {
    lua_newtable(lua_);
    lua_rawseti(lua_, LUA_REGISTRYINDEX, refs_.scripts);
    give_up_arg_arrays();
    set_arg_array(keys_, {});
    set_arg_array(argv_, {});
  }));
  collect_all_garbage();
}

void Interpreter::collect_all_garbage() {
  static_cast<void>(protect([this] {
    // A cycle only halves Lua's string table, its stack and its buffer. So cycles follow while they
    // free more than a sixty-fourth.
    size_t before = 0;
    do {
      before = memory_bytes();
      lua_gc(lua_, LUA_GCCOLLECT, 0);
    } while (memory_bytes() < before - before / 64);
  }));
}

// ---- functions

void Interpreter::run_function(const LuaFunction& function, std::span<const Bytes> keys,
                               std::span<const Bytes> arguments, ScriptHost& host, Reply& reply) {
  Run run{.name = function.name, .reply = reply};
  running_function_ = true;
  give_up_arg_arrays();
  const Status status = protect([&] {
    begin(host);
    push_kept(lua_, refs_.traceback);
    push_kept(lua_, refs_.callbacks);
    lua_getfield(lua_, -1, function.name.c_str());
    lua_remove(lua_, -2);
    push_array(lua_, keys);
    push_array(lua_, arguments);
    call_and_answer(run, 2);
  });
  end(run, status);
}

}  // namespace cobnut
