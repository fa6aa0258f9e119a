// These types write and parse the names of an archive's objects. Each parse() accepts only what
// name() writes, so other objects in the bucket are never taken for the archive's (L7).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace cobnut::archive {

constexpr char kHistoriesPrefix[] = "histories/", kBasesPrefix[] = "bases/";
constexpr char kDataPrefix[] = "data/", kShardsPrefix[] = "shards/";
constexpr char kChecksPrefix[] = "checks/";  // Its objects only test the bucket, and go at once.

// Returns a name such as 20270105T140210.123Z-9f3c2a1b. The time comes first, so names sort by it.
std::string new_history_name(int64_t unix_ms);
bool is_history_name(Bytes text);
// Returns the Unix time that the name holds. REQUIRES: is_history_name(history)
int64_t began_ms_of(Bytes history);

bool is_shard_id(Bytes text);
std::string shard_prefix(const std::string& id);  // An empty id gives an empty prefix.

// Names one version of a history's manifest.
struct VersionId {
  std::string history;
  uint64_t number = 0;

  std::string name() const;
  static std::optional<VersionId> parse(Bytes name);
};

struct BaseId {
  std::string history;
  uint64_t number = 0;  // The bases of a history count from 1.
  int64_t time_ms = 0;  // No change in the base is later than this Unix time.

  auto operator<=>(const BaseId&) const = default;
  std::string name() const;
  static std::optional<BaseId> parse(Bytes name);
};

// A history has two series of pieces: the stream, and the pieces that only its bases need. Each
// series is numbered from 1 without a gap.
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
