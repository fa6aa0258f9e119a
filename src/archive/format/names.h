// The names of an archive's objects. A parser accepts only what its counterpart writes, so other
// objects in the bucket are never taken for the archive's (L7).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::archive {

constexpr char kHistoriesPrefix[] = "histories/", kBasesPrefix[] = "bases/";
constexpr char kDataPrefix[] = "data/", kShardsPrefix[] = "shards/";

// Such as 20270105T140210.123Z-9f3c2a1b, so the names sort by their time.
std::string new_history_name(int64_t unix_ms);
bool is_history_name(Bytes text);
int64_t began_ms_of(Bytes history);  // REQUIRES: is_history_name()

bool is_shard_id(Bytes text);
std::string shard_prefix(const std::string& id);  // An empty id gives the root.

struct VersionId {
  std::string history;
  uint64_t number = 0;

  std::string name() const;
  static std::optional<VersionId> parse(Bytes name);
};

struct BaseId {
  std::string history;
  uint64_t number = 0;  // from 1
  int64_t time_ms = 0;  // No frame of the base is later.

  auto operator<=>(const BaseId&) const = default;
  std::string name() const;
  static std::optional<BaseId> parse(Bytes name);
};

// A history has two series of pieces, each numbered from 1 without a gap.
struct Series {
  enum class Kind : uint8_t { kStream, kBase };
  std::string history;
  Kind kind = Kind::kStream;

  auto operator<=>(const Series&) const = default;
};

struct PieceId {
  Series series;
  uint64_t number = 0;

  auto operator<=>(const PieceId&) const = default;
  std::string name() const;
  static std::optional<PieceId> parse(Bytes name);
};

}  // namespace cobnut::archive
