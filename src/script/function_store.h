// The libraries of functions that FUNCTION LOAD has brought. Any thread. Interpreters load them
// when the generation has changed.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/mutex.h"
#include "base/result.h"
#include "script/script_store.h"

namespace cobnut {

struct LuaFunction {
  std::string name;
  std::string description;
  std::vector<std::string> flag_names;
  ScriptFlags flags{.declared = true};  // also if it names none
};

struct Library {
  std::string name;
  std::string code;  // with its first line, which names it
  std::vector<LuaFunction> functions;
  Bytes body() const { return Bytes(code).substr(std::min(code.find('\n'), code.size())); }
};

// Sets the flag of this name. False: there is none.
bool set_script_flag(ScriptFlags* flags, Bytes name);
// Reads "#!lua name=mylib": a library without its functions.
Result<Library> make_library(Bytes code);

class FunctionStore {
 public:
  using Libraries = std::map<std::string, std::shared_ptr<const Library>, std::less<>>;

  // Fails if it is there already, unless it `replaces`, or if another library has one of its
  // functions.
  Status add(Library library, bool replaces);
  // All of them or none. `flushes`: those that are there go first.
  Status add_all(std::vector<Library> libraries, bool replaces, bool flushes);
  bool remove(Bytes name);
  void flush();

  Libraries all();
  // The function of this name, any case; nullptr: none. The library lives as long as the pointer.
  std::shared_ptr<const LuaFunction> find(Bytes name);
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  static Status check(const Libraries& libraries, const Library& library, bool replaces);

  Mutex mutex_;
  Libraries libraries_ GUARDED_BY(mutex_);
  std::atomic<uint64_t> generation_{0};
};

}  // namespace cobnut
