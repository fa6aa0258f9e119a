// Keyspace notifications: each change of a key is published on __keyspace@<db>__:<key> and
// __keyevent@<db>__:<event>. notify-keyspace-events chooses which; without it nobody listens.
//
// A message is on its way before the shard is unlocked, so the events of a key come in their order,
// and before the reply to the command. While too many messages wait for their subscribers, clients
// that write wait too (Channels, C3).
#pragma once

#include <atomic>
#include <bitset>

#include "clients/channels.h"
#include "command_api/changes/change_listeners.h"
#include "config/published.h"

namespace cobnut {

class Notifications final : public ChangeListener {
 public:
  Notifications(PublishedOptions& options, ChangeListeners& readers, Channels& channels)
      : published_(options), change_listeners_(readers), channels_(channels) {}

  // REQUIRES: all shards are held, or no loop runs.
  void follow_options();
  bool on() const { return on_.load(std::memory_order_relaxed); }  // any thread
  bool notifies_misses() const { return on() && has('m'); }  // REQUIRES: a shard is held or shared

  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return false; }

 private:
  bool has(char option) const { return options_[static_cast<unsigned char>(option)]; }

  PublishedOptions& published_;
  ChangeListeners& change_listeners_;
  Channels& channels_;
  std::bitset<128> options_;  // the letters of notify-keyspace-events
  std::atomic<bool> on_{false};
};

}  // namespace cobnut
