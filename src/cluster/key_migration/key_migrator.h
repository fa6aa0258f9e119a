// KeyMigrator owns the thread that runs key migrations (key_migration.h), one after the other. The
// thread starts with the first migration. A client has at most one migration in the queue, since it
// waits for the reply. Any thread may call this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "base/worker.h"
#include "cluster/key_migration/key_migration.h"
#include "cluster/key_migration/split_slots.h"
#include "config/options.h"
#include "peer/blocking_link.h"

namespace cobnut {

class KeyMigrator {
 public:
  explicit KeyMigrator(Server& server);  // registers itself with the server
  ~KeyMigrator() { end(); }

  // submit() queues a migration. It calls `done` exactly once, on any thread.
  using Done = std::function<void(const KeyMigrationResult&)>;
  void submit(KeyMigration migration, Done done);

  // Strays are keys that were left in a migrating slot when another master took it. This sends them
  // to the slot's new owner, and retries until that has them (I25). It reads the options, so only a
  // loop may call it (I21).
  void send_strays(uint16_t slot);
  bool has_strays();

  // SETSLOT may split a slot, or end that. REQUIRES: as SplitSlots::note()
  void note_setslot(const admin_request::SetSlot& request);
  // Calls `done` on any thread, once the slots that were just split have had their first look.
  void after_looks(std::function<void()> done);

  // Counts that a key or slot migration has closed or reopened its slots. Commands check for closed
  // slots only while the count is above 0.
  void count_closed(bool closes);

  size_t links() const { return link_count_.load(); }  // the connections that stay open for reuse
  // Stops the thread, and makes running and queued migrations fail.
  // REQUIRES: the loops still run, and no thread holds a shard for ever.
  void end();

 private:
  Status wake() NEEDS(mutex_);
  void work();
  KeyMigrationResult run(const KeyMigration& migration);
  void retry_strays();
  Status send_strays_now(uint16_t slot, KeyMigration migration);
  void drop_links();

  Server& server_;
  std::atomic<size_t> link_count_{0};
  Worker worker_;
  SplitSlots splits_{server_, [this] { return worker_.is_stopping(); }};

  Mutex mutex_;
  std::deque<std::pair<KeyMigration, Done>> queue_ GUARDED_BY(mutex_);
  // For each slot with strays, the migration that sends them. Its target and keys are filled in at
  // each attempt.
  std::map<uint16_t, KeyMigration> strays_ GUARDED_BY(mutex_);
  int closings_ GUARDED_BY(mutex_) = 0;
  int64_t strays_due_ms_ GUARDED_BY(mutex_) = 0;

  // -- only the migrator's thread uses these
  std::map<std::pair<std::string, int64_t>, BlockingLink> links_;  // by host and port
  int64_t warns_from_ms_ = 0;
};

}  // namespace cobnut
