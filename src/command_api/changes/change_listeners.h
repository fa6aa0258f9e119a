// These listen to what commands change: the AOF, keyspace notifications, client tracking and search
// indexes. command_api/changes/effects.h says what they get.
//
// The list changes only while all shards are held, or before the loops start. So a listener gets
// all changes from one moment on, and a thread that holds a shard may read the list without a lock.
#pragma once

#include <atomic>
#include <vector>

namespace cobnut {

class Effects;

class ChangeListener {
 public:
  virtual ~ChangeListener() = default;
  // Any thread, while it holds the shards of these changes. It may not wait, lock a shard or
  // change a key (I2), and copies what it needs. Changes of one key come in the order in which
  // clients see them.
  virtual void on_changes(const Effects& effects) = 0;
  // Whether it reads Effects::records(), which cost more than the list of changed keys.
  virtual bool wants_records() const = 0;
};

class ChangeListeners {
 public:
  // Any thread. While nobody listens, this load is the only cost of a change.
  bool any() const { return active_count_.load(std::memory_order_relaxed) != 0; }

  // REQUIRES: a shard is held.
  bool want_records() const {
    for (const ChangeListener* listener : listeners_) {
      if (listener->wants_records()) return true;
    }
    return false;
  }
  // The log, which wants records, is told before the listeners that tell clients of the changes.
  void on_changes(const Effects& effects, bool records) const {
    for (ChangeListener* listener : listeners_) {
      if (listener->wants_records() == records) listener->on_changes(effects);
    }
    if (records && indexer_ != nullptr) indexer_->on_changes(effects);
  }
  void invalidate(const Effects& effects) const {
    if (tracker_ != nullptr) tracker_->on_changes(effects);
  }

  // REQUIRES: all shards are held, or no loop runs.
  void add(ChangeListener& listener) {
    attach(listener);
    listen();
  }
  void remove(ChangeListener& listener) {
    std::erase(listeners_, &listener);
    stop_listening();
  }

  // Search indexes are told after the log, and before any client. nullptr: there are none.
  void set_indexer(ChangeListener* indexer) {
    if (indexer != nullptr) listen();
    if (indexer_ != nullptr) stop_listening();
    indexer_ = indexer;
  }

  // Client tracking gets its changes from invalidate(), before any other listener tells a client.
  // It turns itself on and off like an attached listener. REQUIRES: as add().
  void set_tracker(ChangeListener& tracker) { tracker_ = &tracker; }

  // Adds a listener that turns itself on and off with listen() and stop_listening(). It stays in
  // the list, and may get changes at any time.
  // REQUIRES: as add().
  void attach(ChangeListener& listener) { listeners_.push_back(&listener); }
  // Any thread. What changes in a shard after this thread has held it reaches the listeners: so a
  // client that reads a key misses no later change.
  void listen() { active_count_.fetch_add(1, std::memory_order_relaxed); }
  void stop_listening() { active_count_.fetch_sub(1, std::memory_order_relaxed); }

 private:
  std::vector<ChangeListener*> listeners_;
  std::atomic<size_t> active_count_{0};
  ChangeListener* indexer_ = nullptr;
  ChangeListener* tracker_ = nullptr;
};

}  // namespace cobnut
