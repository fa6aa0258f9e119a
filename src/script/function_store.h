// The libraries of functions that FUNCTION LOAD has brought. Any thread. Interpreters follow the
// changes, so a change costs the same however many libraries there are.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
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
bool is_function_or_library_name(Bytes name);
// Reads "#!lua name=mylib": a library without its functions.
Result<Library> make_library(Bytes code);

class FunctionStore {
 public:
  using Libraries = std::map<std::string, std::shared_ptr<const Library>, std::less<>>;

  // Fails if it is there already, unless it `replaces`, or if another library has one of its
  // functions, or if the libraries would grow beyond `bytes_max`.
  Status add(Library library, bool replaces, size_t bytes_max = SIZE_MAX);
  // All of them or none. `flushes`: those that are there go first.
  Status add_all(std::vector<Library> libraries, bool replaces, bool flushes, size_t bytes_max);
  bool remove(Bytes name);
  void flush();

  Libraries all();
  size_t bytes();
  // The function of this name, any case; nullptr: none. The library lives as long as the pointer.
  std::shared_ptr<const LuaFunction> find(Bytes name);
  // Grows with each library that comes, goes or is replaced.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  // Returns the libraries that have changed since the generation `*seen`, and advances that. A
  // removed one is nullptr. Nothing: the changes are forgotten, so the caller has to begin anew.
  std::optional<Libraries> changed_since(uint64_t* seen);

 private:
  static constexpr size_t kChangesKept = 500;

  struct Registered {
    std::shared_ptr<const Library> library;
    const LuaFunction* function;
  };
  struct Contents {
    Status check(const Library& library, bool replaces) const;
    // Sets the library of this name, and returns the old one. nullptr stands for none.
    std::shared_ptr<const Library> exchange(const std::string& name,
                                            std::shared_ptr<const Library> library);

    Libraries libraries;
    std::map<std::string, Registered> functions;  // by their names in lower case
    size_t bytes = 0;
  };

  void note_change(std::string name) NEEDS(mutex_);
  void replace_all(Contents contents) NEEDS(mutex_);

  Mutex mutex_;
  Contents contents_ GUARDED_BY(mutex_);
  std::deque<std::string> changed_ GUARDED_BY(mutex_);  // a name for each of the last generations
  std::atomic<uint64_t> generation_{0};
};

}  // namespace cobnut
