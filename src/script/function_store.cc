#include "script/function_store.h"

#include <algorithm>
#include <utility>

#include "base/quoting.h"
#include "base/text.h"

namespace cobnut {
namespace {

size_t stored_library_bytes(const Library& library) {
  size_t bytes = stored_code_bytes(library.code);
  for (const LuaFunction& function : library.functions)
    bytes += 256 + 2 * function.name.size() + function.description.size();
  return bytes;
}

}  // namespace

bool is_function_or_library_name(Bytes name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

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
  if (!is_function_or_library_name(library.name)) {
    return Error{
        "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
        "least one character long"};
  }
  const std::string engine = words->front().substr(2);
  if (!equal_ignore_case(engine, "lua")) return Error{"ERR Engine '" + engine + "' not found"};
  return library;
}

Status FunctionStore::Contents::check(const Library& library, bool replaces) const {
  if (!replaces && libraries.contains(library.name))
    return Error{"ERR Library " + library.name + " already exists"};
  for (const LuaFunction& function : library.functions) {
    const auto other = functions.find(to_lower(function.name));
    if (other != functions.end() && other->second.library->name != library.name)
      return Error{"ERR Function " + function.name + " already exists"};
  }
  return Ok{};
}

std::shared_ptr<const Library> FunctionStore::Contents::exchange(
    const std::string& name, std::shared_ptr<const Library> library) {
  std::shared_ptr<const Library> old;
  if (const auto node = libraries.extract(name)) {
    old = node.mapped();
    bytes -= stored_library_bytes(*old);
    for (const LuaFunction& function : old->functions) functions.erase(to_lower(function.name));
  }
  if (library == nullptr) return old;
  for (const LuaFunction& function : library->functions)
    functions[to_lower(function.name)] = {library, &function};
  bytes += stored_library_bytes(*library);
  libraries[name] = std::move(library);
  return old;
}

void FunctionStore::note_change(std::string name) {
  changed_.push_back(std::move(name));
  if (changed_.size() > kChangesKept) changed_.pop_front();
  generation_.fetch_add(1, std::memory_order_release);
}

void FunctionStore::replace_all(Contents contents) {
  contents_ = std::move(contents);
  changed_.clear();
  generation_.fetch_add(1, std::memory_order_release);
}

Status FunctionStore::add(Library library, bool replaces, size_t bytes_max) {
  if (const MutexLock guard(mutex_); !replaces && contents_.libraries.contains(library.name))
    return Error{"ERR Library '" + library.name + "' already exists"};
  std::vector<Library> one;
  one.push_back(std::move(library));
  return add_all(std::move(one), replaces, false, bytes_max);
}

Status FunctionStore::add_all(std::vector<Library> libraries, bool replaces, bool flushes,
                              size_t bytes_max) {
  const MutexLock guard(mutex_);
  const size_t bytes_before = contents_.bytes;
  Contents fresh;
  Contents& to = flushes ? fresh : contents_;
  Libraries before;  // what each changed name stood for
  Status added = Ok{};
  for (Library& library : libraries) {
    added = to.check(library, replaces);
    if (!added.ok()) break;
    const std::string name = library.name;
    before.emplace(name, to.exchange(name, std::make_shared<const Library>(std::move(library))));
  }
  if (added.ok() && to.bytes > std::max(bytes_max, bytes_before))
    added = too_much_code("libraries of functions", bytes_max);
  if (!added.ok()) {
    // All go before any returns, since a function may have moved from one to another.
    for (const auto& [name, old] : before) to.exchange(name, nullptr);
    for (const auto& [name, old] : before) to.exchange(name, old);
  } else if (flushes) {
    replace_all(std::move(fresh));
  } else {
    for (const auto& [name, old] : before) note_change(name);
  }
  return added;
}

bool FunctionStore::remove(Bytes name) {
  const MutexLock guard(mutex_);
  if (contents_.exchange(std::string(name), nullptr) == nullptr) return false;
  note_change(std::string(name));
  return true;
}

void FunctionStore::flush() {
  const MutexLock guard(mutex_);
  replace_all({});
}

FunctionStore::Libraries FunctionStore::all() {
  const MutexLock guard(mutex_);
  return contents_.libraries;
}

size_t FunctionStore::bytes() {
  const MutexLock guard(mutex_);
  return contents_.bytes;
}

std::shared_ptr<const LuaFunction> FunctionStore::find(Bytes name) {
  const MutexLock guard(mutex_);
  const auto found = contents_.functions.find(to_lower(name));
  if (found == contents_.functions.end()) return nullptr;
  return {found->second.library, found->second.function};
}

std::optional<FunctionStore::Libraries> FunctionStore::changed_since(uint64_t* seen) {
  const MutexLock guard(mutex_);
  const uint64_t now = generation_.load(std::memory_order_relaxed);
  const uint64_t count = now - std::exchange(*seen, now);
  if (count > changed_.size()) return std::nullopt;
  Libraries changed;
  for (auto name = changed_.end() - static_cast<ptrdiff_t>(count); name != changed_.end(); ++name) {
    const auto found = contents_.libraries.find(*name);
    changed[*name] = found != contents_.libraries.end() ? found->second : nullptr;
  }
  return changed;
}

}  // namespace cobnut
