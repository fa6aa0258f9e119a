// A cluster without a bus, whose view the test sets.
#pragma once

#include "server_state/cluster.h"

namespace cobnut::testing {

struct FixedCluster final : Cluster {
  std::shared_ptr<const ClusterView> view() override { return shown; }
  std::shared_ptr<const ClusterView> newest_view() override { return shown; }
  BusStats bus_stats() override { return {}; }
  bool refuses_replicas() const override { return false; }
  bool may_be_replaced() const override { return false; }
  SlotMigrations* slot_migrator() override { return nullptr; }
  void submit(AdminRequest, Done done) override { answer_last = std::move(done); }
  Answer carry_out(AdminRequest, Effects*) override { return {}; }
  void publish(bool, Bytes, Bytes) override {}
  void change_faults(const std::function<void(BusFaults&)>&) override {}
  void close_links(const std::function<bool(const BusStats::Link&)>&) override {}

  const std::shared_ptr<ClusterView> shown = std::make_shared<ClusterView>();
  Done answer_last;  // The test answers the last submit().
};

}  // namespace cobnut::testing
