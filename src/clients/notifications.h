// Keyspace notifications: each change of a key is published on __keyspace@<db>__:<key> and
// __keyevent@<db>__:<event>. notify-keyspace-events chooses which; without it nobody listens.
// Four more channels name the changed fields of a hash, its subkeys, as in Redis 8.8.
//
// A message is on its way before the shard is unlocked, so the events of a key come in their order,
// and before the reply to the command. While too many messages wait for their subscribers, clients
// that write wait too (Channels, C3).
#pragma once

#include <algorithm>
#include <atomic>
#include <bitset>

#include "base/bytes.h"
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
  // Whether changes need their Effects::Change::Detail. REQUIRES: a shard is held, or no loop runs.
  bool notifies_overwrites() const { return has_any("oc") && has_any("KE"); }
  bool notifies_subkeys() const { return has('h') && has_any("STIV"); }

  void on_changes(const Effects& effects) override;
  bool wants_records() const override { return false; }

 private:
  bool has(char option) const { return options_[static_cast<unsigned char>(option)]; }
  bool has_any(Bytes letters) const {
    return std::ranges::any_of(letters, [this](char letter) { return has(letter); });
  }

  PublishedOptions& published_;
  ChangeListeners& change_listeners_;
  Channels& channels_;
  std::bitset<128> options_;  // the letters of notify-keyspace-events
  std::atomic<bool> on_{false};
};

}  // namespace cobnut
