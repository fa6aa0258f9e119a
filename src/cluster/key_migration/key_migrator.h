// The thread that runs migrations (key_migration.h), one after the other. It starts with the first
// one. A client has at most one in the queue, since it waits for the reply. Any thread may call it.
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
#include "cluster/key_migration/migrate_link.h"
#include "config/options.h"

namespace cobnut {

// The arguments after AUTH with which a node logs in at other nodes, as it would at its master.
// Empty: there is no password.
std::vector<std::string> login_of_node(const Options& options);

class KeyMigrator {
 public:
  explicit KeyMigrator(Server& server);  // registers itself with the server
  ~KeyMigrator() { end(); }
  KeyMigrator(const KeyMigrator&) = delete;
  KeyMigrator& operator=(const KeyMigrator&) = delete;

  // `done` is called once, on any thread.
  using Done = std::function<void(const KeyMigrationResult&)>;
  void submit(KeyMigration migration, Done done);

  // Strays are keys that were left in a migrating slot when another master took it. They are sent
  // to the owner of the slot, again and again until it has them (I25). Only a loop may call it
  // (I21).
  void send_strays(uint16_t slot);
  bool has_strays();

  // Commands look for closed slots while MIGRATE or a migration of whole slots has closed some.
  void count_closed(bool closes);

  size_t links() const { return link_count_.load(); }  // connections that stay open for reuse
  // Running and queued migrations fail. REQUIRES: the loops still run, and nobody keeps a shard for
  // ever.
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

  Mutex mutex_;
  std::deque<std::pair<KeyMigration, Done>> queue_ GUARDED_BY(mutex_);
  std::map<uint16_t, KeyMigration> strays_ GUARDED_BY(mutex_);  // by slot; without target and keys
  int closings_ GUARDED_BY(mutex_) = 0;
  int64_t strays_due_ms_ GUARDED_BY(mutex_) = 0;

  // -- its thread
  std::map<std::pair<std::string, int64_t>, MigrateLink> links_;  // by host and port
  int64_t warns_from_ms_ = 0;
};

}  // namespace cobnut
