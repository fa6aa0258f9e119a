// Holds the steps that a writer has yet to send, and decides which of them may go next. A step is
// one write of one key (src/store/WRITES.md). The queue holds only descriptions of steps, so the
// writer looks each one up in its outbox just before it sends it.
//
// A unit is a group of steps that is sent together, and passes or fails as a whole. Each
// write-behind step is a unit of its own. The write-throughs of one request to a SQL store are one
// unit. A step's order is a sequence number that gives its place among all changes.
//
// The class does no I/O and takes no lock. Times are monotonic.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "store/map_relations.h"
#include "store/retry_rules.h"

namespace cobnut::store {

class ChangeQueue {
 public:
  // Describes one step (a pending write of one key) as the writer last saw it in the outbox.
  struct Item {
    // These fields are copied from the step. OutboxStep in shard/outbox.h explains them.
    uint64_t id, order;
    OutboxStep::Kind kind;
    bool is_held = false, is_in_doubt = false;
    int64_t since_ms = 0, deleted_ms = 0;
    TicketPointer after;
    uint64_t transaction = 0;
    std::shared_ptr<const std::string> refusal;

    uint64_t unit = id;     // Writes with the same `unit` are sent, and fail, together.
    uint64_t previous = 0;  // the id of the key's previous pending write, or 0 if there is none
    uint32_t shard = 0;
    MapNumber map = kNoMap;
    size_t bytes = 0;
    bool is_through = false;
    bool is_aside = false;  // whether the key's outbox entry is dead-lettered
    // Whether a client's DEL has turned this queued write into a delete. The write-delay then
    // starts again, so later writes of the map may be due first.
    bool has_become_delete = false;
    // Whether the write was already recomputed because another program had changed its row, as when
    // an INCR is applied again to the row's new value (O19).
    bool was_recomputed = false;

    size_t lane() const { return lane_of(map, kind); }
  };
  static Item item_of(const Outbox::Placed& placed, uint32_t shard, bool is_sql);
  // Returns the Item::unit value that all write-throughs of this request share. Its top bit is set,
  // so that it cannot equal an Item::id.
  static uint64_t unit_of_request(uint64_t request) { return request | uint64_t{1} << 63; }

  // The retry state of a write that has failed, is slow, or was postponed. Such a write is sent in
  // a batch of its own. The write-throughs of one client request to a SQL store share one Trouble.
  struct Trouble {
    RetryState retry_state;
    // whether the database is still executing this slow write
    bool is_under_way = false;
    bool is_parked = false;  // whether later writes may overtake the failed one
    // Set if the store has refused the write, for example because a foreign key's parent row is
    // still missing. The retry waits until the writes up to this sequence number have been tried.
    std::optional<uint64_t> horizon;
    std::optional<StoreFailure> refusal;  // the error to report if the write is given up
    // The write's sequence number when it failed, or 0 if none was recorded. A client's later
    // change of the value gives the write a new number. The write is then retried instead of given
    // up.
    uint64_t refused_number = 0;
    bool is_doomed = false;        // whether the write will be given up instead of retried
    std::string key;               // one of the written keys, for the log and statistics
    int64_t since_ms = INT64_MAX;  // when the write's first failed or slow attempt began

    void note_delay(const std::string& its_key, int64_t began_ms) {
      key = its_key;
      since_ms = std::min(since_ms, began_ms);
    }
  };

  // Makes a map's writes wait for earlier writes that other threads send to the same database. A
  // delete waits if its sequence number is at least `deletes`. Any write waits if its sequence
  // number is at least `steps`.
  struct OtherWritersLimits {
    uint64_t deletes = UINT64_MAX, steps = UINT64_MAX;
    bool has_waited = false;  // whether these limits have held a write back
  };
  // Says which writes of one map may be sent. Update it before take_new() or take_retry().
  struct MapState {
    bool is_open = false;  // whether the map may send now
    bool is_sql = false;
    uint64_t due = 0;             // write-delay has ended for writes up to this sequence number.
    int64_t delete_delay_ms = 0;  // how long a delete waits for a write that may replace it
    OtherWritersLimits others;
  };
  std::array<MapState, kMapNumbers> maps;
  MapRelations relations;

  // Adds a write. If it is already queued with another sequence number, it moves to that position.
  void add(Item item);
  void remove(uint64_t id);
  void remove_map(MapNumber map);
  void set_aside(uint64_t id);
  Item* find(uint64_t id);
  // Returns the retry state for this Item::unit, and first creates it if there is none.
  Trouble& trouble_of(uint64_t unit) { return troubles_[unit]; }
  const Trouble* find_trouble(uint64_t unit) const;
  bool has_troubles() const { return !troubles_.empty(); }
  void forget_trouble(uint64_t unit) { troubles_.erase(unit); }
  // Returns a copy of the unit's retry state, or nullopt if it has none or park() was called.
  std::optional<Trouble> retries_of(uint64_t unit) const;
  // Lets later writes overtake this failed one, which is retried afterwards.
  void park(const Item& item);
  void doom(uint64_t unit, const StoreFailure& refusal);

  // The progress of all the server's writes. A refused write may refer to a row that another write
  // has yet to insert. So take_retry() uses this progress to choose between waiting, retrying and
  // giving up (O11).
  struct Progress {
    uint64_t scanned;  // All writes up to this sequence number have been queued.
    // All maps have tried at least once to send their writes up to this sequence number.
    uint64_t others_tried;
    uint64_t recovered_writes;  // how many writes have been stored after a failure
  };
  // Returns the next batch of writes in sending order, without retries. The writes stay queued.
  std::vector<Item> take_new(const BatchSize& size, int64_t now_ms);
  // Returns the next failed write to retry, or all write-throughs of one failed client request. The
  // writes stay queued.
  std::vector<Item> take_retry(const Progress& progress, int64_t now_ms);
  // Returns when the writer should next call take_new() and take_retry(). Those two lower this time
  // when they skip a write that is not due yet, and begin_round() resets it.
  int64_t next_ms() const { return next_ms_; }
  void begin_round() { next_ms_ = INT64_MAX; }

  bool waits_for(const Item& later, const Item& earlier) const;
  // Describes the oldest pending writes of one map.
  struct Front {
    uint64_t untried = UINT64_MAX;  // the sequence number of the first write that has not failed
    int64_t since_ms = INT64_MAX;   // when a client made the oldest pending write
  };
  std::array<Front, kMapNumbers> fronts() const;
  // The sequence numbers of a map's oldest queued write-behind (`step`) and oldest queued delete. A
  // failed write that was passed to park() does not count.
  struct Firsts {
    uint64_t step = UINT64_MAX, deletion = UINT64_MAX;
  };
  Firsts firsts_of(MapNumber map) const;
  // Returns for each map the key of a stuck write, or "" if there is none. A write is stuck if it
  // has been failing or slow since `since_ms`, and later writes wait for it. Its key is reported
  // for its own map and for the maps of the waiting writes.
  std::array<std::string, kMapNumbers> hold_ups(int64_t since_ms) const;
  // Returns the oldest write-behind of each map and kind, and the oldest request's write-throughs.
  std::vector<Item> first_steps() const;

 private:
  // Returns a write's sort key, which is its sequence number. A write of kind kUnordered sorts
  // first, because the AOF that restored it did not record its place among the other writes.
  static int64_t place_of(const Item& item);
  // The write-behinds of one map and one OutboxStep::Kind, sorted by place_of().
  using Lane = std::map<int64_t, Item*>;
  using Unit = std::span<Item* const>;
  // The state of one call of take_new(), which visits the queued writes of all maps, oldest first.
  struct Walk {
    Lanes passed;  // the queues of lanes_ in which take_new() has skipped a waiting write
    std::unordered_set<uint64_t> taken;  // the ids of the steps in the batch
    std::bitset<kMapNumbers> written;    // the maps whose rows the batch inserts or updates
    // the client requests with a write in the batch; a full batch still takes their other writes
    std::unordered_set<uint64_t> transactions;
  };

  void unlink(const Item& item);
  void hurry();
  bool hurry_for(size_t lane, uint64_t order);
  bool holds_up_lane(const Item& item, const Walk& walk, int64_t now_ms);
  bool waits_for_other_writer(const Item& item, int64_t now_ms);
  bool is_young_delete(const Item& item, int64_t now_ms);
  bool waits_in_walk(const Item& item, const Walk& walk, int64_t now_ms);
  bool needs_new_batch(const Item& item, const Walk& walk);
  bool is_first(Unit unit, int64_t now_ms);
  bool has_pending(const Lanes& lanes, int64_t before) const;
  bool is_due(const Trouble& trouble, const Item& item, const Progress& progress, int64_t now_ms);
  std::vector<Item*> items_of(uint64_t unit);

  std::unordered_map<uint64_t, Item> items_;         // all steps, by their ids
  std::array<Lane, kLanes> lanes_;                   // the write-behinds, except those in held_
  std::map<uint64_t, std::vector<Item*>> requests_;  // the write-throughs, by Item::unit
  std::map<uint64_t, Trouble> troubles_;             // the retry states, by Item::unit
  std::set<uint64_t> held_;  // the ids of failed or dead-lettered writes that others may overtake
  int64_t next_ms_ = INT64_MAX;
};

}  // namespace cobnut::store
