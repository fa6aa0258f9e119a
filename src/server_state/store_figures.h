// The figures of one store that change while it runs, grouped by who sets them. Any thread may read
// them without a lock.
#pragma once

#include <atomic>
#include <cstdint>

namespace cobnut {

// The map's StoreTuning as it is now. Stores sets it at each change of the map's definition.
struct LiveTuning {
  std::atomic<int64_t> timeout_ms{0};
  std::atomic<int64_t> absent_ttl_ms{0};
  std::atomic<int64_t> write_delay_ms{0};
  std::atomic<int64_t> queue_keys{0};
  std::atomic<int64_t> queue_bytes{0};
  std::atomic<bool> misses_on_error{false};
  std::atomic<bool> always_keeps_age{false};  // the option mirror-always-keeps-age
};

// How far the writing of a store has come. The writer sets these, except for the last two.
struct WriteProgress {
  // The time per write in the last batch. Until a batch has succeeded, the store counts as slow.
  std::atomic<int64_t> write_us{INT32_MAX};
  // The ReplicationState::role_epoch in which the store was taken over (O6). Until then, the keys
  // in memory may be older than their rows.
  std::atomic<uint64_t> taken_over{UINT64_MAX};
  // The role epoch in which the writer has fenced. No load may come before that (O7).
  std::atomic<uint64_t> fenced_role_epoch{UINT64_MAX};
  // The writer has tried all changes up to this number at least once.
  std::atomic<uint64_t> tried_number{0};
  // No pending write-behind has a lower order than the first, and no such delete than the second.
  std::atomic<uint64_t> first_step{0}, first_delete{0};
  // A request waits for a step of the outbox, so the writer ignores write-delay.
  std::atomic<bool> is_awaited{false};
  // Counts the changes that a full outbox has merged out of order.
  std::atomic<uint64_t> forced_merges{0};
};

// What a write to the store's table may do beside changing its row. The writer learns that from the
// catalogs of all its maps (store/map_relations.h). Until then, a SQL table may do anything.
struct TableTraits {
  explicit TableTraits(bool is_sql)
      : writes_run_code(is_sql), deletes_run_code(is_sql), cascades(is_sql), is_linked(is_sql) {}

  std::atomic<bool> has_checks{true};  // The database may refuse a value.
  std::atomic<bool> writes_run_code;   // A write may run a trigger, a rule or custom SQL.
  std::atomic<bool> deletes_run_code;  // So may a delete.
  // A write runs a trigger that changes only its own row, as the map says. That counts as no code.
  std::atomic<bool> stamps_row{false};
  std::atomic<bool> cascades;   // A delete may change other rows.
  std::atomic<bool> is_linked;  // Its rows may depend on other rows, or those on its rows.

  bool may_change_values() const { return writes_run_code.load() || stamps_row.load(); }
};

}  // namespace cobnut
