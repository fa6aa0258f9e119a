// SlotMigrator is the thread that migrates whole slots from and to this node. It has an event loop
// for the connections of the migrations. Unlike the bus thread, it may wait for shards.
#pragma once

#include <vector>

#include "base/thread.h"
#include "cluster/slot_migration/migration_manager.h"
#include "cluster/slot_migration/server_host.h"
#include "shard/mailbox.h"

namespace cobnut::cluster {

class SlotMigrator final : public SlotMigrations, private Mailbox, private Loop::Hooks {
 public:
  // -- The main thread calls these, in this order.
  SlotMigrator(Server& server, Cluster& cluster, ServerHost::AdminHandler requests,
               const Options& options);
  void prepare(input::Start& start, Effects* effects) {  // runs on a loop that holds all shards
    host_.run_locked(effects, [&] { migrations_.prepare(start); });
  }
  Status start_thread();  // REQUIRES: the shards know their slots
  // After this call, migrations write nothing more. The shards may be held.
  void stop() { host_.stop(); }
  void end();  // ends the thread. REQUIRES: the shards are free, and the loops run
  ~SlotMigrator() override { discard_all(); }

  // -- any thread
  void follow_options(const Options& options);
  void amend(std::vector<action::SetSlot>& changes) const { migrations_.amend(changes); }

  // -- SlotMigrations
  Status start(const std::vector<ExportRequest>& requests) override;
  bool cancel() override { return migrations_.status().cancel_exports(); }
  size_t active() const override { return migrations_.status().active(); }
  std::optional<MigrationStats> last_export() const override {
    return migrations_.status().last_export();
  }
  std::vector<MigrationStats> migrations() const override { return migrations_.status().all(); }
  Status check(const ImportRequest& request) const override;
  void adopt(ConnectedSocket socket, ImportRequest request) override;
  bool is_closed(uint32_t slot) const override { return host_.is_closed(slot); }
  bool has_closed() const override { return host_.has_closed(); }
  std::optional<SlotSet> hidden_slots() const override { return migrations_.hidden_slots(); }

 private:
  void wake() override { loop_.wake(); }

  // -- the slot migrator's thread
  bool before_poll() override;
  void after_poll() override;
  void on_timer() override {}
  void on_alarm() override {}

  Loop loop_;
  ServerHost host_;
  MigrationManager migrations_;
  Thread thread_;

  // -- the slot migrator's thread
  int64_t due_ms_ = 0;
  bool ends_ = false;
};

}  // namespace cobnut::cluster
