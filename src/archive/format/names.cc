#include "archive/format/names.h"

#include <algorithm>
#include <charconv>

#include "archive/format/times.h"
#include "base/format.h"
#include "base/random.h"

namespace cobnut::archive {
namespace {

constexpr size_t kStampBytes = 20, kRandomDigits = 8;
constexpr size_t kHistoryNameBytes = kStampBytes + 1 + kRandomDigits;

bool is_hex(Bytes text) { return text.find_first_not_of("0123456789abcdef") == Bytes::npos; }

std::optional<int64_t> time_in(Bytes history) {
  std::string text(history.substr(0, kStampBytes));
  // This turns 20270105T140210.123Z into 2027-01-05T14:02:10.123Z, beginning at the right.
  text.insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-");
  return parse_time(text);
}

// Splits a name without checking it. if_named() then accepts the parts only if they give exactly
// that name again.
struct NameParts {
  explicit NameParts(Bytes name)
      : history(name.substr(name.find('/') + 1, kHistoryNameBytes)),
        rest(name.substr(name.find('/') + 1 + history.size())) {}

  int64_t next_number() {
    rest.remove_prefix(std::min(rest.find_first_of("0123456789"), rest.size()));
    int64_t number = 0;
    rest = {std::from_chars(rest.begin(), rest.end(), number).ptr, rest.end()};
    return number;
  }
  uint64_t next_count() { return static_cast<uint64_t>(next_number()); }

  template <typename Id>
  std::optional<Id> if_named(const Id& id, Bytes name) const {
    return id.name() == name && is_history_name(history) ? std::optional(id) : std::nullopt;
  }

  std::string history;
  Bytes rest;
};

}  // namespace

std::string new_history_name(int64_t unix_ms) {
  std::string stamp = utc_text(unix_ms);
  std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
  return stamp + "-" + random_hex(kRandomDigits);
}

bool is_history_name(Bytes text) {
  return text.size() == kHistoryNameBytes && text[8] == 'T' &&
         text.substr(kStampBytes - 1, 2) == "Z-" && is_hex(text.substr(kStampBytes + 1)) &&
         time_in(text).has_value();
}

int64_t began_ms_of(Bytes history) { return time_in(history).value_or(0); }

bool is_shard_id(Bytes text) { return text.size() == 40 && is_hex(text); }

std::string shard_prefix(const std::string& id) { return id.empty() ? "" : "shard-" + id + "/"; }

std::string VersionId::name() const {
  return formatted("{}{}.{}", kHistoriesPrefix, history, number);
}

std::optional<VersionId> VersionId::parse(Bytes name) {
  NameParts parts(name);
  return parts.if_named(VersionId{parts.history, parts.next_count()}, name);
}

std::string BaseId::name() const {
  return formatted("{}{}.{}.{}", kBasesPrefix, history, number, time_ms);
}

std::optional<BaseId> BaseId::parse(Bytes name) {
  NameParts parts(name);
  return parts.if_named(BaseId{parts.history, parts.next_count(), parts.next_number()}, name);
}

// Leading zeros make a listing sort the pieces by number.
std::string PieceId::name() const {
  const Bytes kind = series.kind == Series::Kind::kBase ? "base" : "stream";
  return formatted("{}{}/{}-{:09}.zst", kDataPrefix, series.history, kind, number);
}

std::optional<PieceId> PieceId::parse(Bytes name) {
  NameParts parts(name);
  const auto kind = parts.rest.starts_with("/base-") ? Series::Kind::kBase : Series::Kind::kStream;
  return parts.if_named(PieceId{{parts.history, kind}, parts.next_count()}, name);
}

}  // namespace cobnut::archive
