// What one query sees of an index of this node: a snapshot with every write that was acknowledged
// before, and the keys behind it (X4). Owner: the task. Any error fails the task.
#pragma once

#include <vector>

#include "executor/stores/query_gate.h"
#include "executor/waits/request_wait.h"
#include "keyspace/read_context.h"
#include "search/run/local_finder.h"
#include "search_service/search_task.h"

namespace cobnut::search_service {

// What becomes of the rows that a query finds (X7).
enum class RowAccess : uint8_t {
  kReturn,  // The client gets them, so their keys count as used.
  kPeek,    // They are the input of further work.
  kRetest,  // As kPeek, by LocalFinder::retest().
};

class IndexView final : private search::KeySource {
 public:
  // It waits for the stores of the covered maps, for the backfill, and for the queue.
  IndexView(SearchTask& task, IndexPointer index);

  // `slots`: only keys of these count; nullptr: all.
  search::ResultRows find(const search::Selection& selection, const search::Slots* slots,
                          RowAccess access);
  void stream(const search::Selection& selection, const search::Slots* slots,
              const search::LocalFinder::Consume& consume);  // as RowAccess::kPeek
  std::vector<std::string> tag_values(search::FieldNumber field, const search::Slots* slots);

 private:
  struct Reads {
    std::span<const search::KeyId> ids;
    std::span<const size_t> left;  // indexes into `ids`, sorted by position
    Purpose purpose;
    const Visit& visit;
    bool are_loaded = false;            // these keys were deferred, and their use is noted
    std::vector<size_t> deferred = {};  // indexes of cold keys, whose loads are in `ahead`
    ReadAhead ahead = {};
    std::vector<std::string> damaged = {};  // keys of the current shards

    const search::KeyId& next() const { return ids[left[0]]; }
  };

  bool follow_alter();
  void await_backfill();
  void take_snapshot();
  void take_private_snapshot();
  void index_all_keys();

  search::LocalFinder finder(const search::Slots* slots, bool scores_tags = true);
  void end_query(const search::Selection& selection);

  void read(std::span<const search::KeyId> ids, Purpose purpose, const Visit& visit) override;
  void read_next_shards(Reads& reads);
  void read_deferred(Reads& reads);
  void prefetch_rows(const Reads& reads, const Shard& last) const;
  void read_in(std::span<Shard* const> locked, LockMode mode, Reads& reads);
  void read_key(Shard& shard, Reads& reads, const search::StoredKey& key, bool may_differ);
  void evict_damaged(Keyspace& keyspace, const Key& key);
  void take_ticket(Shard& shard, const Key& key);
  void await_tickets();

  SearchTask& task_;
  QueryGate gate_{task_};
  IndexPointer index_;
  search::IndexSnapshot snapshot_;
  uint64_t batch_ = 0;           // the snapshot includes at least the batches up to this one
  bool writes_through_ = false;  // a covered map has write-through
  bool touches_ = false;         // a row counts as a use of its key
  RequestWait request_wait_;
  ReadContext reading_{task_.server.counters[0]};  // it counts nothing there
};

// Returns when the index has all that is in its queue now, or has ended, or the task has failed. A
// task that runs in place does not wait for what other threads are building.
void catch_up(SearchTask& task, LiveIndex& index);

// Counts those of the keys that this node has as used. It reads no value.
void touch_keys(SearchTask& task, std::span<const std::string> names);

}  // namespace cobnut::search_service
