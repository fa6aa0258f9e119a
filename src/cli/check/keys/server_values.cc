#include "cli/check/keys/server_values.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/clock.h"
#include "base/format.h"
#include "base/numbers.h"
#include "cli/check/keys/elements.h"
#include "rdb/codec.h"

namespace cobnut::cli::check {
namespace {

// MEMORY USAGE looks at so many elements, or nodes of a list or stream. It takes milliseconds.
constexpr int64_t kUsageSamplesMax = 50'000;
constexpr double kSpareBytesMax = 32 << 20;

bool is_small(double bytes) { return bytes > 0 && bytes <= kWholeValueBytesMax; }

}  // namespace

Status ServerValues::avoid_touching() {
  for (KeyNode& master : masters_) {
    Result<Answer> answer = master.node().ask({"CLIENT", "NO-TOUCH", "ON"});
    RETURN_IF_ERROR(answer);
    touches_.push_back(answer->is_error());
  }
  return Ok{};
}

Result<std::vector<FetchedValue>> ServerValues::fetch(std::span<const SampledKey* const> keys) {
  std::vector<FetchedValue> values(keys.size());
  spare_bytes_ = kSpareBytesMax;
  std::map<std::pair<size_t, int>, std::vector<Wanted>> by_database;
  for (size_t i = 0; i < keys.size(); i++) {
    const SampledKey& key = *keys[i];
    by_database[{key.master, key.db}].push_back({&key, &values[i], key.has_size ? key.bytes : 0});
    touched_keys_ += touches_.at(key.master);
  }
  for (auto& [place, wanted] : by_database)
    RETURN_IF_ERROR(fetch_from(masters_[place.first], place.second, wanted));
  return values;
}

Status ServerValues::fetch_from(KeyNode& master, int db, std::span<Wanted> wanted) {
  RETURN_IF_ERROR(confirm_sizes(master, db, wanted));
  RETURN_IF_ERROR(dump_small(master, db, wanted));
  for (const Wanted& each : wanted) {
    if (!each.value->body.empty()) continue;
    Result<FetchedValue> value = read_elements(master, *each.key, each.bytes, spare_bytes_);
    RETURN_IF_ERROR(value);
    *each.value = std::move(*value);
  }
  return read_expiry_times(master, db, wanted);
}

// MEMORY USAGE has looked at five elements, so it may have missed a huge one.
Status ServerValues::confirm_sizes(KeyNode& master, int db, std::span<Wanted> wanted) {
  std::vector<Wanted*> asked;
  std::vector<Words> requests;
  for (Wanted& each : wanted) {
    if (each.bytes == 0 || each.key->type == "string") continue;
    asked.push_back(&each);
    requests.push_back({"MEMORY", "USAGE", each.key->name, "SAMPLES", to_text(kUsageSamplesMax)});
  }
  Result<std::vector<Answer>> sizes = master.ask_all(db, requests);
  RETURN_IF_ERROR(sizes);
  for (size_t i = 0; i < asked.size(); i++)
    asked[i]->bytes = static_cast<double>(std::max<int64_t>((*sizes)[i].integer, 0));
  return Ok{};
}

Status ServerValues::dump_small(KeyNode& master, int db, std::span<Wanted> wanted) {
  std::vector<Wanted*> asked;
  std::vector<Words> requests;
  for (Wanted& each : wanted) {
    if (!is_small(each.bytes)) continue;
    asked.push_back(&each);
    requests.push_back({"DUMP", each.key->name});
  }
  Result<std::vector<Answer>> payloads = master.ask_all(db, requests);
  RETURN_IF_ERROR(payloads);
  for (size_t i = 0; i < asked.size(); i++)
    asked[i]->value->body = body_of((*payloads)[i], *asked[i]->key);
  return Ok{};
}

// Returns an empty text if the payload is of no use.
std::string ServerValues::body_of(const Answer& payload, const SampledKey& key) {
  if (payload.is_error() || payload.text.size() <= rdb::kFooterBytes) return "";
  const Bytes body = Bytes(payload.text).substr(0, payload.text.size() - rdb::kFooterBytes);
  const auto version = rdb::Reader(Bytes(payload.text).substr(body.size())).fixed<uint16_t>();
  if (!rdb::readable_version(version)) {
    section_.obstacle(
        formatted("The server writes RDB version {}, which Cobnut cannot load.", version));
    return "";
  }
  rdb::Reader in(body);
  const uint8_t type = in.byte();
  if (rdb::is_known_type(type, in)) return std::string(body);
  section_.obstacle("Cobnut cannot load values of the type " +
                    rdb::unsupported_type_name(type, in) +
                    (key.type.empty() ? "." : ", as which the server saves a " + key.type + "."));
  return "";
}

Status ServerValues::read_expiry_times(KeyNode& master, int db, std::span<Wanted> wanted) {
  constexpr int64_t kTtlMsMax = int64_t{1} << 45;  // a thousand years
  constexpr int64_t kTtlOfMissingKey = -2;
  std::vector<Words> requests;
  for (const Wanted& each : wanted) requests.push_back({"PTTL", each.key->name});
  Result<std::vector<Answer>> ttls = master.ask_all(db, requests);
  RETURN_IF_ERROR(ttls);
  for (size_t i = 0; i < wanted.size(); i++) {
    wanted[i].value->is_gone = (*ttls)[i].integer == kTtlOfMissingKey;
    if (const int64_t ttl_ms = (*ttls)[i].integer; ttl_ms > 0)
      wanted[i].value->expiry_ms = wall_clock_ms() + std::min(ttl_ms, kTtlMsMax);
  }
  return Ok{};
}

}  // namespace cobnut::cli::check
