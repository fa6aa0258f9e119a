#include "script/function_store.h"

#include <algorithm>
#include <utility>

#include "base/quoting.h"
#include "base/text.h"

namespace cobnut {
namespace {

bool name_is_valid(Bytes name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

}  // namespace

Result<Library> make_library(Bytes code) {
  const size_t end = code.find('\n');
  if (!code.starts_with("#!") || end == Bytes::npos) return Error{"ERR Missing library metadata"};
  const auto words = split_quoted(code.substr(0, end));
  if (!words || words->empty()) return Error{"ERR Invalid library metadata"};
  Library library{.code = std::string(code)};
  bool named = false;
  for (size_t i = 1; i < words->size(); i++) {
    const std::string& word = (*words)[i];
    if (!Bytes(word).starts_with("name="))
      return Error{"ERR Invalid metadata value given: " + word};
    if (named) return Error{"ERR Invalid metadata value, name argument was given multiple times"};
    named = true;
    library.name = word.substr(5);
  }
  if (!named) return Error{"ERR Library name was not given"};
  if (!name_is_valid(library.name)) {
    return Error{
        "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
        "least one character long"};
  }
  const std::string engine = words->front().substr(2);
  if (!equal_ignore_case(engine, "lua")) return Error{"ERR Engine '" + engine + "' not found"};
  return library;
}

Status FunctionStore::check(const Libraries& libraries, const Library& library, bool replaces) {
  if (!replaces && libraries.contains(library.name))
    return Error{"ERR Library " + library.name + " already exists"};
  for (const auto& [name, other] : libraries) {
    if (name == library.name) continue;
    for (const LuaFunction& theirs : other->functions) {
      for (const LuaFunction& function : library.functions) {
        if (equal_ignore_case(theirs.name, function.name))
          return Error{"ERR Function " + function.name + " already exists"};
      }
    }
  }
  return Ok{};
}

Status FunctionStore::add(Library library, bool replaces) {
  if (!replaces && all().contains(library.name))
    return Error{"ERR Library '" + library.name + "' already exists"};
  std::vector<Library> one;
  one.push_back(std::move(library));
  return add_all(std::move(one), replaces, false);
}

Status FunctionStore::add_all(std::vector<Library> libraries, bool replaces, bool flushes) {
  const MutexLock guard(mutex_);
  Libraries changed = flushes ? Libraries() : libraries_;
  for (Library& library : libraries) {
    RETURN_IF_ERROR(check(changed, library, replaces));
    const std::string name = library.name;
    changed[name] = std::make_shared<const Library>(std::move(library));
  }
  libraries_ = std::move(changed);
  generation_.fetch_add(1, std::memory_order_release);
  return Ok{};
}

bool FunctionStore::remove(Bytes name) {
  const MutexLock guard(mutex_);
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return false;
  libraries_.erase(found);
  generation_.fetch_add(1, std::memory_order_release);
  return true;
}

void FunctionStore::flush() {
  const MutexLock guard(mutex_);
  libraries_.clear();
  generation_.fetch_add(1, std::memory_order_release);
}

FunctionStore::Libraries FunctionStore::all() {
  const MutexLock guard(mutex_);
  return libraries_;
}

std::shared_ptr<const LuaFunction> FunctionStore::find(Bytes name) {
  const MutexLock guard(mutex_);
  for (const auto& [library_name, library] : libraries_) {
    for (const LuaFunction& function : library->functions) {
      if (equal_ignore_case(function.name, name)) return {library, &function};
    }
  }
  return nullptr;
}

}  // namespace cobnut
