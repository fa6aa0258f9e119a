// A map as the operator defines it: a group of keys with its own policy (docs/caching/maps.md).
// map_fields.h reads and writes its fields, and server_state/maps.h puts definitions into force.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/numbers.h"

namespace cobnut {

enum class AppendFsync : int { kEverysec, kAlways, kNo };
enum class TtlOn : uint8_t { kCreate, kWrite };
enum class MapEviction : uint8_t { kLru, kLfu, kRandom, kTtl, kNone };

constexpr size_t kMapsMax = 31;  // an entry has five bits for the number of its map

struct MapSize {
  enum class Unit : uint8_t { kKeys, kBytes, kPercent };  // kPercent: of maxmemory
  Unit unit = Unit::kKeys;
  uint64_t amount = 0;  // 0: no limit
  bool operator==(const MapSize&) const = default;
};

enum class StoreWrite : uint8_t { kNone, kThrough, kBehind };
enum class StoreValueType : uint8_t { kString, kJson };
enum class SqlTimeZone : uint8_t { kUtc, kDatabase };
enum class StoreTriggers : uint8_t { kAny, kOwnRow };
enum class StoreOnError : uint8_t { kError, kMiss };

// Where the rows of a map are (docs/databases/read.md). Another source is another store.
struct StoreSource {
  std::string kind;  // "postgres", "mysql", "sqlite", "http" or "unix:PATH"; empty: no store
  std::string address, password_file, ca_file, headers;
  std::string table, columns;
  std::string load_sql, save_sql, delete_sql;
  SqlTimeZone sql_time_zone = SqlTimeZone::kUtc;  // in which MySQL runs these three
  std::string writer;  // the name under which a server outside of a cluster fences
  bool strips_prefix = false;
  StoreValueType value_type = StoreValueType::kString;
  StoreWrite write = StoreWrite::kNone;
  bool inserts = true;                           // else a write only updates a row that exists
  StoreTriggers triggers = StoreTriggers::kAny;  // what the table's triggers read and change
  bool follows = false;  // the store reports its changes (docs/databases/follow.md)
  bool mirrors = false;  // memory keeps all its rows (docs/databases/mirror.md)
  std::string follow_tables;

  bool is_sql() const { return kind == "postgres" || kind == "mysql" || kind == "sqlite"; }
  bool loads() const { return Bytes(load_sql) != "none"; }  // else the application fills the map
  Bytes socket_path() const { return kind.starts_with("unix:") ? Bytes(kind).substr(5) : Bytes(); }
  // These two parse `columns`, so a Store keeps their answers.
  bool has_hashes() const;  // else its rows are strings
  bool has_expiry() const;  // whether a row may have one
  bool operator==(const StoreSource&) const = default;
};

struct StoreTuning {
  int64_t write_delay_ms = 500;
  int64_t timeout_ms = 1000;
  int64_t absent_ttl_ms = 1000;
  int64_t queue_keys = 100'000;
  StoreOnError on_error = StoreOnError::kError;
  int64_t max_stale_ms = 10'000;
  bool operator==(const StoreTuning&) const = default;
};

// An optional field without a value means "as the server".
struct MapDefinition {
  std::string name;    // a prefix followed by a star, such as "session:*"; or "db:3"
  int64_t ttl_ms = 0;  // 0: none
  TtlOn ttl_on = TtlOn::kCreate;
  int64_t max_idle_s = 0;  // 0: none
  MapSize max_size;
  std::optional<MapEviction> eviction;
  bool compression = false;
  bool tier = false;
  bool persistence = true;
  std::optional<AppendFsync> appendfsync;
  std::optional<int64_t> backup_count;
  StoreSource store;
  StoreTuning store_tuning;

  bool operator==(const MapDefinition&) const = default;
};

// What the keys of the map with this name begin with. It is empty for "db:3".
inline Bytes prefix_of_map(Bytes name) {
  return name.ends_with('*') ? name.substr(0, name.size() - 1) : Bytes();
}
// Nothing: the name is not of the form "db:3".
inline std::optional<int> database_of_map(Bytes name) {
  constexpr Bytes kBeginning = "db:";
  if (!name.starts_with(kBeginning)) return std::nullopt;
  const std::optional<uint64_t> db = parse_uint(name.substr(kBeginning.size()));
  return db && *db <= INT32_MAX ? std::optional(static_cast<int>(*db)) : std::nullopt;
}

}  // namespace cobnut
