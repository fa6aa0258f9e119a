#include "cli/into/key_copy.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "base/text.h"
#include "rdb/ambiguous_stream.h"

namespace cobnut::cli::into {
namespace {

constexpr int64_t kScannedAtOnce = 200;
constexpr int64_t kPipelineBytesMax = 1 << 20;  // A larger key goes alone.
constexpr int64_t kBytesPerUnit = 2000;         // For --rate, so many bytes count as one more key.

Error refusal_of(Bytes key, const Answer& answer) {
  constexpr size_t kKeyBytesShown = 128;
  return Error{"the target refuses the key '" + printable(key, kKeyBytesShown) +
               "': " + printable(answer.text)};
}

// The payload of an ambiguous stream depends on the version of the node that gets it.
Status adapt_stream(Target& target, Bytes key, std::string& payload) {
  if (!rdb::is_ambiguous_stream(payload)) return Ok{};
  Result<Answer> info = target.call(key_slot(key), {"INFO", "server"});
  RETURN_IF_ERROR(info);
  if (info->is_error()) return refusal_of(key, *info);
  payload = rdb::payload_for_server(payload, info->text);
  return Ok{};
}

}  // namespace

// Nodes may differ. A map counts as stored if it has a store at any master.
Status KeyCopy::read_maps() {
  for (const uint32_t slot : target_.one_slot_each()) {
    Result<Answer> names = target_.call(slot, {"MAP.LIST"});
    RETURN_IF_ERROR(names);
    if (names->is_error("ERR unknown command")) continue;  // It is Redis or Valkey.
    if (names->is_error()) return Error{"the target refuses MAP.LIST: " + printable(names->text)};
    for (const Answer& name : names->elements) {
      Result<Answer> map = target_.call(slot, {"MAP.GET", name.text});
      RETURN_IF_ERROR(map);
      if (map->is_error()) return Error{"the target refuses MAP.GET: " + printable(map->text)};
      has_store_[name.text] |= map->field("store") != "none";
    }
  }
  return Ok{};
}

// The longest prefix decides, and else the map of the database.
bool KeyCopy::has_store(int64_t db, Bytes key) const {
  size_t longest = 0;
  const auto of_database = has_store_.find("db:" + to_text(db));
  bool found = of_database != has_store_.end() && of_database->second;
  for (const auto& [name, is_stored] : has_store_) {
    const bool matches =
        name.ends_with('*') && key.starts_with(Bytes(name).substr(0, name.size() - 1));
    if (!matches || name.size() < longest) continue;
    longest = name.size();
    found = is_stored;
  }
  return found;
}

Status KeyCopy::copy(SourceServer& source, int64_t db, int64_t point_ms) {
  RETURN_IF_ERROR(source.call({"SELECT", to_text(db)}));
  const std::string pattern = flags_.match.empty() ? "*" : flags_.match;
  shown_ms_ = monotonic_clock_ms();
  std::string cursor = "0";
  do {
    Result<Answer> page =
        source.call({"SCAN", cursor, "MATCH", pattern, "COUNT", to_text(kScannedAtOnce)});
    RETURN_IF_ERROR(page);
    cursor = page->elements.at(0).text;
    Result<std::vector<Candidate>> candidates =
        describe(source, page->elements.at(1), db, point_ms);
    RETURN_IF_ERROR(candidates);
    RETURN_IF_ERROR(drop_present(*candidates, db));
    std::vector<Candidate> pipeline;
    int64_t bytes = 0;
    for (Candidate& candidate : *candidates) {
      if (!pipeline.empty() && bytes + candidate.bytes > kPipelineBytesMax) {
        RETURN_IF_ERROR(restore(source, std::exchange(pipeline, {}), db));
        bytes = 0;
      }
      bytes += candidate.bytes;
      pipeline.push_back(std::move(candidate));
    }
    RETURN_IF_ERROR(restore(source, pipeline, db));
  } while (cursor != "0");
  return Ok{};
}

// --keep-expired brings back a key that has expired since the point, without its TTL. One that was
// due at the point had only not been removed yet.
Result<std::vector<KeyCopy::Candidate>> KeyCopy::describe(SourceServer& source, const Answer& keys,
                                                          int64_t db, int64_t point_ms) {
  std::vector<Words> requests;
  for (const Answer& key : keys.elements) {
    requests.push_back({"PEXPIRETIME", key.text});
    requests.push_back({"MEMORY", "USAGE", key.text});
  }
  Result<std::vector<Answer>> facts = source.call_all(requests);
  RETURN_IF_ERROR(facts);
  const int64_t now_ms = wall_clock_ms();
  std::vector<Candidate> candidates;
  for (size_t i = 0; i < keys.elements.size(); i++) {
    const std::string& key = keys.elements[i].text;
    const int64_t expiry_ms = (*facts)[2 * i].integer, bytes = (*facts)[2 * i + 1].integer;
    const bool has_expired = expiry_ms != -1 && expiry_ms <= now_ms;
    if (has_expired && expiry_ms <= point_ms) continue;
    if (has_store(db, key)) {
      tally_.add(key, Fate::kStored);
    } else if (has_expired && !flags_.keeps_expired) {
      tally_.add(key, Fate::kExpired);
    } else {
      candidates.push_back({key, has_expired || expiry_ms == -1 ? 0 : expiry_ms, bytes});
    }
  }
  return candidates;
}

// This only saves the transfer of their values, and tells a dry run what would happen.
Status KeyCopy::drop_present(std::vector<Candidate>& candidates, int64_t db) {
  std::vector<SlotRequest> requests;
  requests.reserve(candidates.size());
  for (const Candidate& each : candidates)
    requests.push_back({key_slot(each.key), {"EXISTS", each.key}});
  std::vector<std::optional<Answer>> answers;
  RETURN_IF_ERROR(target_.call_all(db, requests, answers));
  keep_rate(std::ssize(requests));
  for (size_t i = 0; i < candidates.size(); i++) {
    if (answers[i]->is_error()) return refusal_of(candidates[i].key, *answers[i]);
    if (answers[i]->integer > 0)
      candidates[i].fate = flags_.replaces ? Fate::kReplaced : Fate::kPresent;
  }
  std::erase_if(candidates, [this](const Candidate& each) {
    const bool is_done = each.fate == Fate::kPresent || flags_.is_dry;
    if (is_done) tally_.add(each.key, each.fate);
    return is_done;
  });
  return Ok{};
}

Status KeyCopy::restore(SourceServer& source, const std::vector<Candidate>& candidates,
                        int64_t db) {
  std::vector<Words> dumps;
  dumps.reserve(candidates.size());
  for (const Candidate& each : candidates) dumps.push_back({"DUMP", each.key});
  Result<std::vector<Answer>> payloads = source.call_all(dumps);
  RETURN_IF_ERROR(payloads);
  std::vector<SlotRequest> requests;
  std::vector<const Candidate*> sent;
  int64_t bytes = 0;
  for (size_t i = 0; i < candidates.size(); i++) {
    const Candidate& each = candidates[i];
    std::string& payload = (*payloads)[i].text;
    if (payload.empty()) {  // All its members have expired.
      tally_.add(each.key, Fate::kExpired);
      continue;
    }
    RETURN_IF_ERROR(adapt_stream(target_, each.key, payload));
    bytes += std::ssize(payload);
    Words words = {"RESTORE", each.key, to_text(each.expiry_ms), "", "ABSTTL"};
    words[3] = std::move(payload);
    if (flags_.replaces) words.emplace_back("REPLACE");
    requests.push_back({key_slot(each.key), std::move(words)});
    sent.push_back(&each);
  }
  std::vector<std::optional<Answer>> answers;
  Status done = target_.call_all(db, requests, answers);
  for (size_t i = 0; i < sent.size(); i++) {
    if (!answers[i]) continue;
    if (!answers[i]->is_error() || answers[i]->is_error("BUSYKEY")) {
      tally_.add(sent[i]->key, answers[i]->is_error() ? Fate::kPresent : sent[i]->fate);
    } else if (done.ok()) {
      done = refusal_of(sent[i]->key, *answers[i]);
    }
  }
  if (done.ok()) keep_rate(bytes / kBytesPerUnit);
  return done;
}

void KeyCopy::keep_rate(int64_t units) {
  constexpr int64_t kShowEveryMs = 2000;
  constexpr int64_t kCreditUs = 50'000;  // The time of the requests themselves counts too.
  const int64_t now_us = monotonic_clock_us();
  next_us_ = std::max(next_us_, now_us - kCreditUs) + units * 1'000'000 / flags_.rate;
  std::this_thread::sleep_for(std::chrono::microseconds(next_us_ - now_us));
  if (monotonic_clock_ms() - shown_ms_ < kShowEveryMs) return;
  shown_ms_ = monotonic_clock_ms();
  fprintf(progress_, "so far: %s", tally_.summary(flags_.is_dry).c_str());
}

}  // namespace cobnut::cli::into
