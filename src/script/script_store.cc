#include "script/script_store.h"

#include <optional>
#include <utility>

#include "base/format.h"
#include "base/quoting.h"
#include "base/sha1.h"
#include "base/text.h"
#include "script/function_store.h"

namespace cobnut {
namespace {

constexpr std::pair<Bytes, bool ScriptFlags::*> kFlags[] = {
    {"no-writes", &ScriptFlags::no_writes},
    {"allow-oom", &ScriptFlags::allow_oom},
    {"allow-stale", &ScriptFlags::allow_stale},
    {"no-cluster", &ScriptFlags::no_cluster},
    {"allow-cross-slot-keys", &ScriptFlags::allow_cross_slot_keys},
};

}  // namespace

bool set_script_flag(ScriptFlags* flags, Bytes name) {
  for (const auto& [known, field] : kFlags) {
    if (known != name) continue;
    flags->*field = true;
    return true;
  }
  return false;
}

namespace {

// Reads a list such as "no-writes,allow-oom". Returns the first name that is not known.
std::optional<Bytes> read_flags(Bytes names, ScriptFlags* flags) {
  while (!names.empty()) {
    const Bytes name = take_until(names, ',');
    if (!set_script_flag(flags, name)) return name;
  }
  return std::nullopt;
}

}  // namespace

std::string script_sha(Bytes text) { return hex_digits(sha1(text)); }

Result<ScriptFlags> script_flags(Bytes text) {
  ScriptFlags flags;
  if (!text.starts_with("#!")) return flags;
  const size_t end = text.find('\n');
  if (end == Bytes::npos) return Error{"ERR Invalid script shebang"};
  const auto words = split_quoted(text.substr(2, end - 2));
  if (!words || words->empty()) return Error{"ERR Invalid engine in script shebang"};
  if (words->front() != "lua")
    return Error{"ERR Could not find scripting engine '" + words->front() + "'"};
  for (size_t i = 1; i < words->size(); i++) {
    const Bytes word = (*words)[i];
    if (!word.starts_with("flags=")) return Error{"ERR Unknown lua shebang option: " + (*words)[i]};
    if (const std::optional<Bytes> unknown = read_flags(word.substr(6), &flags))
      return Error{"ERR Unexpected flag in script shebang: " + std::string(*unknown)};
  }
  flags.declared = true;
  return flags;
}

Result<Script> make_script(Bytes text) {
  static std::atomic<uint64_t> last_id{0};
  Result<ScriptFlags> flags = script_flags(text);
  RETURN_IF_ERROR(flags);
  // The line break after the flags stays in the body, so that lines keep their numbers.
  return Script{.id = last_id.fetch_add(1, std::memory_order_relaxed) + 1,
                .sha = script_sha(text),
                .text = std::string(text),
                .body_at = flags->declared ? text.find('\n') : 0,
                .flags = *flags};
}

Error too_much_code(Bytes what, size_t bytes_max) {
  return {formatted(
      "OOM the code of {} may take {} bytes, a share of maxmemory and of the memory beyond it",
      what, bytes_max)};
}

std::shared_ptr<const Script> ScriptStore::find(Bytes sha) {
  const MutexLock guard(mutex_);
  const auto found = scripts_.find(sha);
  if (found == scripts_.end()) return nullptr;
  if (found->second.used != used_.end()) used_.splice(used_.end(), used_, found->second.used);
  return found->second.script;
}

std::shared_ptr<const Script> ScriptStore::add(Script script, bool stays, size_t bytes_max) {
  const MutexLock guard(mutex_);
  const std::string sha = script.sha;
  const size_t bytes = stored_code_bytes(script.text);
  const auto known = scripts_.find(sha);
  if (known != scripts_.end() && (!stays || known->second.used == used_.end()))
    return known->second.script;
  if (stays && staying_bytes_ + bytes > bytes_max) return nullptr;
  (stays ? staying_bytes_ : used_bytes_) += bytes;
  if (known != scripts_.end()) {
    used_.erase(std::exchange(known->second.used, used_.end()));
    used_bytes_ -= bytes;
    return known->second.script;
  }
  std::shared_ptr<const Script> added = std::make_shared<const Script>(std::move(script));
  scripts_.emplace(sha, Entry{added, stays ? used_.end() : used_.insert(used_.end(), sha)});
  generation_.fetch_add(1, std::memory_order_release);
  while (used_.size() > kEvalMax || (used_.size() > 1 && used_bytes_ > bytes_max)) evict_oldest();
  return added;
}

void ScriptStore::evict_oldest() {
  const auto oldest = scripts_.find(used_.front());
  used_bytes_ -= stored_code_bytes(oldest->second.script->text);
  removed_.push_back(oldest->second.script->id);
  if (removed_.size() > kEvalMax) removed_.pop_front();
  scripts_.erase(oldest);
  used_.pop_front();
  evicted_.fetch_add(1, std::memory_order_relaxed);
  removals_.fetch_add(1, std::memory_order_release);
}

void ScriptStore::flush() {
  const MutexLock guard(mutex_);
  scripts_.clear();
  used_.clear();
  removed_.clear();
  staying_bytes_ = used_bytes_ = 0;
  generation_.fetch_add(1, std::memory_order_release);
  removals_.fetch_add(1, std::memory_order_release);
}

std::optional<std::vector<uint64_t>> ScriptStore::removed_since(uint64_t seen) {
  const MutexLock guard(mutex_);
  const uint64_t count = removals_.load(std::memory_order_relaxed) - seen;
  if (count > removed_.size()) return std::nullopt;
  return std::vector<uint64_t>(removed_.end() - static_cast<ptrdiff_t>(count), removed_.end());
}

size_t ScriptStore::count() {
  const MutexLock guard(mutex_);
  return scripts_.size();
}

size_t ScriptStore::bytes() {
  const MutexLock guard(mutex_);
  return staying_bytes_ + used_bytes_;
}

}  // namespace cobnut
