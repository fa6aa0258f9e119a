#include "store/redis_store.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/errors.h"
#include "base/numbers.h"

namespace cobnut::store {
namespace {

// A store without hash field TTLs is asked again after this time, since it may have been upgraded.
constexpr int64_t kUpgradeLookMs = 10'000;
// The latest expiry time of a hash field. Valkey allows later times, which are clamped to this.
constexpr int64_t kFieldExpiryMsMax = (int64_t{1} << 46) - 1;

// Adds the fields' expiry times from a reply of HPEXPIRETIME to the row. Returns false if the reply
// does not fit the row. A field with the time -2 has gone since HGETALL, and is removed.
bool take_field_expiries(const ParsedReply& reply, StoreRow& row) {
  if (2 * reply.elements.size() != row.texts.size()) return false;
  std::vector<std::string> texts;
  for (size_t i = 0; i < reply.elements.size(); i++) {
    const int64_t expiry_ms = reply.elements[i].integer;
    if (expiry_ms == -2) continue;
    if (expiry_ms >= 0)
      row.field_expiries_ms.emplace(row.texts[2 * i], std::min(expiry_ms, kFieldExpiryMsMax));
    texts.push_back(std::move(row.texts[2 * i]));
    texts.push_back(std::move(row.texts[2 * i + 1]));
  }
  row.texts = std::move(texts);
  if (row.texts.empty()) row = {};
  return true;
}

}  // namespace

void RedisStore::note_fence(const MaybeStoreFailure& failed) {
  takes_parts_ = failed && failed->cause.find(", with args beginning with") != Bytes::npos;
}

// A string is written with SET ... GET, which Redis refuses if the key has another type. If the
// client has deleted the key first (kReplace), any type may be overwritten. This function then
// returns false, and the caller writes the row without that check.
bool RedisStore::add_write(Bytes key, const RowChange& change, int64_t expiry_ms) const {
  const bool is_hash = change.row.kind == StoreRow::Kind::kHash;
  if (!takes_parts_ || change.kind != RowChange::Kind::kPut ||
      change.scope == RowChange::Scope::kReplace || (is_hash && change.has_whole_value()))
    return false;
  const std::string expiry = to_text(expiry_ms);
  if (change.has_whole_value()) {
    const Bytes argv[] = {"SET", key, change.row.texts[0], "GET", "PXAT", expiry};
    link_.add(std::span(argv).first(expiry_ms == kNoExpiry ? 4 : 6));
    return true;
  }
  if (is_hash) add_fields(key, change);
  if (expiry_ms != kNoExpiry) {
    add({"PEXPIREAT", key, expiry});
  } else if (change.changes_expiry() || change.fields.empty()) {
    // EXISTS is sent only so that each write has at least one reply.
    add({change.changes_expiry() ? "PERSIST" : "EXISTS", key});
  }
  return true;
}

// Queues HSET, HPEXPIREAT and HDEL for the changed fields. HSET clears a field's TTL, so HPEXPIREAT
// restores it. HDEL comes last, or else Redis could delete the emptied hash and lose the key's TTL.
void RedisStore::add_fields(Bytes key, const RowChange& change) const {
  const std::vector<std::string>& texts = change.row.texts;
  std::set<Bytes> removed;
  for (const auto& field : change.fields) removed.emplace(field.first);
  std::vector<Bytes> argv = {"HSET", key};
  for (size_t i = 0; i < texts.size(); i += 2) {
    if (removed.erase(texts[i]) > 0) argv.insert(argv.end(), {texts[i], texts[i + 1]});
  }
  if (argv.size() > 2) link_.add(argv);
  for (const auto& [field, expiry_ms] : change.row.field_expiries_ms) {
    if (change.fields.contains(field))
      add({"HPEXPIREAT", key, to_text(expiry_ms), "FIELDS", "1", field});
  }
  argv = {"HDEL", key};
  argv.insert(argv.end(), removed.begin(), removed.end());
  if (argv.size() > 2) link_.add(argv);
}

MaybeStoreFailure RedisStore::complete(std::span<const Loaded> loaded, bool has_hashes) {
  if (loaded.empty() || monotonic_clock_ms() < next_question_ms_) return std::nullopt;
  std::span<const ParsedReply> replies;
  if (!may_be_redis_) {
    add({"COLUMNS"});
    if (MaybeStoreFailure failed = link_.talk(&replies)) return failed;
    may_be_redis_ = replies[0].text.starts_with("ERR unknown command 'COLUMNS'");
  }
  if (!*may_be_redis_) return std::nullopt;
  for (const auto& [key, result] : loaded) {
    const std::vector<std::string>& texts = result->row.texts;
    const std::string count = to_text(texts.size() / 2);
    std::vector<Bytes> argv = {"HPEXPIRETIME", key, "FIELDS", count};
    for (size_t i = 0; i < texts.size(); i += 2) argv.push_back(texts[i]);
    if (has_hashes) {
      link_.add(argv);
    } else {
      add({"TYPE", key});
    }
  }
  if (MaybeStoreFailure failed = link_.talk(&replies)) return failed;
  for (size_t i = 0; i < loaded.size(); i++) {
    const ParsedReply& reply = replies[i];
    LoadResult& result = *loaded[i].result;
    if (is_unavailable_command(reply.text)) {
      next_question_ms_ = monotonic_clock_ms() + kUpgradeLookMs;
    } else if (reply.is(ParsedReply::Kind::kError)) {
      result = {.failed = failure_in(reply.text)};
    } else if (has_hashes && !take_field_expiries(reply, result.row)) {
      return StoreFailure{StoreFailure::Kind::kUnavailable, kUnexpected};
    } else if (!has_hashes && reply.text != "string" && reply.text != "none") {
      result.failed = failure_in(err::kWrongType);
    }
  }
  return std::nullopt;
}

}  // namespace cobnut::store
