// What scripts have added to one full map. A script is never cut short after it has written, and
// nobody knows in advance what it will write. So each call is judged by the earlier calls of its
// kind. script_growth.h measures the calls.
//
// A unit is 1 KiB for a limit in bytes, and one key for a limit in keys. A call "takes" if it
// leaves some collection of the map shorter than it has found it, as a worker does with its queue.
//
//   M4  A kind of call is refused only for growth that it has caused while the map was full.
//   M5  The calls of a kind that take nothing may add kAddedUnits. Those that take may add
//       kMovedUnits, and one more unit for each element, up to the map's limit. The call that
//       crosses one of these lines is the last one to run.
//   M6  A call that shrinks the map repays the growth of its kind. A kind that has taken is also
//       repaid by whatever else shrinks the map. So a worker that was refused runs again when its
//       jobs in progress are done.
//   M7  The history has at most kAccountsMax + 2 accounts. Kinds that find no place share an
//       account. No account is dropped to make room, so new kinds cannot erase the history.
//   M8  All calls of a worker count as calls that take, and may add up to the map's limit. A worker
//       puts a failed job back before it acknowledges that job, so a refusal would lose it. The
//       retry may be much larger than the job. So workers that do not multiply the map's items may
//       add kRetryFactor times its limit.
//   M9  Without room for more excess, no kind adds more than kMovedUnits. So the neighbours of the
//       map do not pay for its workers.
//
// Owner: the caller serializes all calls. Cost: 64 bytes for each account, and a linear search.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cobnut {

// The calls of one kind are expected to do the same. The numbers are hashes.
struct ScriptKind {
  bool names_map = false;     // Its KEYS, its database or its first write are in the map.
  uint64_t place = 0;         // where it works, and the command of its first write
  uint64_t script = 0;        // 0 stands for all scripts without an account of their own.
  uint64_t operation = 0;     // its first argument that may name an operation, or 0
  bool is_of_worker = false;  // It carries the id of a worker: see script_growth.h.

  bool operator==(const ScriptKind&) const = default;
};

// What one call has done to the map.
struct ScriptUse {
  int64_t growth = 0;  // in bytes or keys, as the limit is; negative if the map has shrunk
  int64_t taken = 0;   // elements
  int64_t items = 0;   // by how many keys and elements the map has grown, or shrunk if negative
};

class ScriptHistory {
 public:
  static constexpr int64_t kUnitBytes = 1024;
  // This leaves room for about 50 heartbeats of workers that have not found a job yet.
  static constexpr int64_t kAddedUnits = 4;
  // Collections grow in steps, so one moved job can cost a new block or table.
  static constexpr int64_t kMovedUnits = 32;
  // A retry of Dramatiq has a traceback of some KB, and the smallest job has 200 bytes.
  static constexpr int64_t kRetryFactor = 32;
  // Each retry adds two items until its job is acknowledged.
  static constexpr int64_t kItemsInProgressMax = 1024;
  static constexpr size_t kOperationsMax = 6;  // for one script in one place
  static constexpr size_t kScriptsMax = 8;     // in one place
  static constexpr size_t kAccountsMax = 256;

  ScriptHistory() = default;
  ScriptHistory(int64_t limit, int64_t unit) : limit_(limit), unit_(unit) {}

  // `size` is the present size of the map. `may_overdraw`: the server has room for more excess.
  bool admits(const ScriptKind& kind, int64_t size, bool may_overdraw = true);
  void record(const ScriptKind& kind, const ScriptUse& use, int64_t size);
  size_t account_count() const { return accounts_.size(); }

 private:
  struct Account {
    ScriptKind kind;
    int64_t added = 0;   // growth by calls that took nothing
    int64_t moved = 0;   // growth by calls that took
    int64_t earned = 0;  // a unit for each element that was taken
    int64_t mark = 0;    // The map's size less `debts_` counts as shrinking below this value.
  };

  ScriptKind booked_as(ScriptKind kind) const;
  Account* find(const ScriptKind& kind);
  void repay(Account& account, int64_t amount);

  int64_t limit_ = 0, unit_ = 1;
  int64_t debts_ = 0;             // the sum of `added` and `moved` over all accounts
  int64_t items_of_workers_ = 0;  // the sum of ScriptUse::items over the calls of workers
  std::vector<Account> accounts_;
};

}  // namespace cobnut
