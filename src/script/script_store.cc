#include "script/script_store.h"

#include <optional>
#include <utility>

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

// "no-writes,allow-oom"; the name of one that is not known is returned.
std::string read_flags(Bytes names, ScriptFlags* flags) {
  while (!names.empty()) {
    const Bytes name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(name.size() + 1, names.size()));
    if (!set_script_flag(flags, name)) return std::string(name);
  }
  return {};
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
    const std::string unknown = read_flags(word.substr(6), &flags);
    if (!unknown.empty()) return Error{"ERR Unexpected flag in script shebang: " + unknown};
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

std::shared_ptr<const Script> ScriptStore::find(Bytes sha) {
  const MutexLock guard(mutex_);
  const auto found = scripts_.find(sha);
  if (found == scripts_.end()) return nullptr;
  if (found->second.used != used_.end()) used_.splice(used_.end(), used_, found->second.used);
  return found->second.script;
}

std::shared_ptr<const Script> ScriptStore::add(Script script, bool stays) {
  const MutexLock guard(mutex_);
  const std::string sha = script.sha;
  const auto [at, is_new] = scripts_.try_emplace(sha);
  Entry& entry = at->second;
  if (is_new) {
    entry.script = std::make_shared<const Script>(std::move(script));
    entry.used = used_.end();
    if (!stays) entry.used = used_.insert(used_.end(), sha);
    generation_.fetch_add(1, std::memory_order_release);
  } else if (stays && entry.used != used_.end()) {
    used_.erase(std::exchange(entry.used, used_.end()));
  }
  std::shared_ptr<const Script> added = entry.script;
  if (used_.size() > kEvalMax) {
    const auto oldest = scripts_.find(used_.front());
    removed_.push_back(oldest->second.script->id);
    if (removed_.size() > kEvalMax) removed_.pop_front();
    scripts_.erase(oldest);
    used_.pop_front();
    evicted_.fetch_add(1, std::memory_order_relaxed);
    removals_.fetch_add(1, std::memory_order_release);
  }
  return added;
}

void ScriptStore::flush() {
  const MutexLock guard(mutex_);
  scripts_.clear();
  used_.clear();
  removed_.clear();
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
  size_t bytes = 0;
  for (const auto& [sha, entry] : scripts_) bytes += sizeof(Script) + entry.script->text.size();
  return bytes;
}

}  // namespace cobnut
