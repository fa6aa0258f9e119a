// What MAP.STORE, INFO, /metrics and the console tell of the store of one map on this node.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cobnut {

struct FollowStats {
  bool has_stream = false;
  uint64_t stale_ms = 0;  // memory shows each commit that is older
  uint64_t invalidations = 0, resets = 0;
  std::string reset_cause, stream_error;  // the last of each
};

enum class MirrorState : uint8_t {
  kStandby,  // this node is a replica
  kWaiting,  // for a change stream, or for the end of a slot migration
  kFilling,
  kWhole,
  kFull,     // the table does not fit
  kFailing,  // some rows cannot be read
};
constexpr std::array<std::string_view, 6> kMirrorStateNames = {"standby", "waiting", "filling",
                                                               "whole",   "full",    "failing"};

// How a mirror learns of changes: from a stream, from a stream and repeated passes, or from passes.
enum class MirrorMethod : uint8_t { kUnknown, kFollow, kCompare, kPoll };
constexpr std::array<std::string_view, 4> kMirrorMethodNames = {"", "follow", "compare", "poll"};

struct MirrorStats {
  MirrorState state = MirrorState::kWaiting;
  // The progress since the last reset. It first compares the keys in memory, then scans the table.
  uint64_t compared_keys = 0, scanned_rows = 0;
  uint64_t pending_keys = 0;  // they wait for their load
  std::string cause;          // why it is waiting, full or failing
  bool serves = false;        // It answers queries.
  std::optional<uint64_t> age_ms;
  MirrorMethod method = MirrorMethod::kUnknown;
  std::string method_cause;
  uint64_t pass_ms = 0;
  uint64_t holding_ms = 0;  // The passes need this max-stale. It is 0 if the present one suffices.
  uint64_t left_out = 0;
  std::string left_out_row;
};

struct StoreStats {
  bool is_up = true;        // its last query or batch has worked
  bool is_fenced = false;   // another server writes under its name, so this one has stopped
  bool is_filling = false;  // MAP.LOAD
  std::string last_error;
  std::string writers_flaw;   // why the table cobnut_writers cannot be used; empty if it can
  std::string held_up_by;     // the key for whose write other writes wait; empty if there is none
  std::string index_warning;  // which fields of indexes no row can fill, and the cure
  uint64_t lost_commits = 0;  // how often the database has lacked a batch that it had confirmed
  uint64_t loads = 0, rows_written = 0, rows_refused = 0, failures = 0;
  uint64_t outbox_keys = 0, outbox_bytes = 0, set_aside = 0, forced_merges = 0;
  uint64_t oldest_ms = 0;  // how long the store has lacked its oldest change that is not set aside
  uint64_t queries = 0, queries_us = 0, batches = 0, batches_us = 0;
  std::optional<FollowStats> follow;
  std::optional<MirrorStats> mirror;
};

}  // namespace cobnut
