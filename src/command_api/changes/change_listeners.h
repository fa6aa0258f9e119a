// Who wants to know what commands change: the AOF, keyspace notifications, client tracking
// and search indexes. command_api/changes/effects.h says what they get.
//
// The list changes only while all shards are held, or before the loops start. So a reader gets all
// changes from one moment on, and a thread that holds a shard may read the list without a lock.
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
  // Any thread. While nobody listens, this look is all that the changes cost.
  bool any() const { return count_.load(std::memory_order_relaxed) != 0; }

  // REQUIRES: a shard is held.
  bool want_records() const {
    for (const ChangeListener* reader : readers_) {
      if (reader->wants_records()) return true;
    }
    return false;
  }
  // The log, which wants records, is told before the readers that tell clients of the changes.
  void on_changes(const Effects& effects, bool records) const {
    for (ChangeListener* reader : readers_) {
      if (reader->wants_records() == records) reader->on_changes(effects);
    }
    if (records && indexer_ != nullptr) indexer_->on_changes(effects);
  }

  // REQUIRES: all shards are held, or no loop runs.
  void add(ChangeListener& reader) {
    attach(reader);
    listen();
  }
  void remove(ChangeListener& reader) {
    std::erase(readers_, &reader);
    stop_listening();
  }

  // Search indexes are told after the log, and before any client. nullptr: there are none.
  void set_indexer(ChangeListener* indexer) {
    if (indexer != nullptr) listen();
    if (indexer_ != nullptr) stop_listening();
    indexer_ = indexer;
  }

  // A reader that listens at times. It stays in the list, and may get changes at any time.
  // REQUIRES: as add().
  void attach(ChangeListener& reader) { readers_.push_back(&reader); }
  // Any thread. What changes in a shard after this thread has held it reaches the readers: so a
  // client that reads a key misses no later change.
  void listen() { count_.fetch_add(1, std::memory_order_relaxed); }
  void stop_listening() { count_.fetch_sub(1, std::memory_order_relaxed); }

 private:
  std::vector<ChangeListener*> readers_;
  std::atomic<size_t> count_{0};  // that listen
  ChangeListener* indexer_ = nullptr;
};

}  // namespace cobnut
