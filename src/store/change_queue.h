// The steps that a writer has yet to send, and which of them may go next. A step is one write of
// one key (src/store/WRITES.md). The queue holds only descriptions of steps, so the writer looks
// each one up in its outbox just before it sends it.
//
// A unit is a group of steps that is sent together, and passes or fails as a whole. Each
// write-behind step is a unit of its own. The write-throughs of one request to a SQL store are one
// unit.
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
  // An item describes one step as it was when the writer scanned the outbox.
  struct Item {
    // These fields are copied from the step. OutboxStep in shard/outbox.h explains them.
    uint64_t id, order;
    OutboxStep::Kind kind;
    bool is_held = false, is_in_doubt = false;
    int64_t since_ms = 0, deleted_ms = 0;
    TicketPointer after;
    uint64_t transaction = 0;
    std::shared_ptr<const std::string> refusal;

    uint64_t unit = id;     // the id of the unit that the step belongs to
    uint64_t previous = 0;  // the id of the previous step of its key, or 0 if there is none
    uint32_t shard = 0;
    MapNumber map = kNoMap;
    size_t bytes = 0;
    bool is_through = false;
    bool is_aside = false;  // whether its entry is set aside (dead-lettered)
    // Whether a DEL has merged into the step since it was queued. Its write-delay may then end
    // after that of later steps in its lane.
    bool has_become_delete = false;
    bool was_recomputed = false;  // whether its increments have been computed anew once (O19)

    size_t lane() const { return lane_of(map, kind); }
  };
  static Item item_of(const Outbox::Placed& placed, uint32_t shard, bool is_sql);
  // Returns the unit of a request's write-throughs. The top bit keeps it apart from the ids of
  // steps.
  static uint64_t unit_of_request(uint64_t request) { return request | uint64_t{1} << 63; }

  // Holds the retry state of a unit (one write-behind step, or the write-throughs of one request)
  // whose failure was its own, and not that of another step in its batch. Such a unit is sent in a
  // batch of its own from then on.
  struct Trouble {
    RetryState retry_state;
    bool is_under_way = false;  // whether it is running as the writer's slow write
    bool is_parked = false;     // whether other steps have stopped waiting for it
    // If the store has refused the unit, it is retried after the changes up to this sequence
    // number, since it may need their rows.
    std::optional<uint64_t> horizon;
    std::optional<StoreFailure> refusal;  // the error with which the unit would be given up
    // The sequence number of the last change in the failed attempt, or 0 if that does not matter.
    // If a later change has merged into the step, the step gets another try.
    uint64_t refused_number = 0;
    bool is_doomed = false;        // whether it will be given up instead of being sent again
    std::string key;               // a key of the unit, for reports
    int64_t since_ms = INT64_MAX;  // when its first attempt began that has failed, or is slow

    void note_delay(const std::string& its_key, int64_t began_ms) {
      key = its_key;
      since_ms = std::min(since_ms, began_ms);
    }
  };

  // The steps of a map from these orders on wait for another writer (store/writer/other_writers.h).
  struct OtherWritersLimits {
    uint64_t deletes = UINT64_MAX, steps = UINT64_MAX;
    bool has_waited = false;  // take_new() sets it.
  };
  // The writer updates this for each map before it takes steps.
  struct MapState {
    bool is_open = false;  // whether the map may send now
    bool is_sql = false;
    uint64_t due = 0;             // The steps up to this order have waited for write-delay.
    int64_t delete_delay_ms = 0;  // how long a delete waits for a write that may replace it
    OtherWritersLimits others;
  };
  std::array<MapState, kMapNumbers> maps;
  MapRelations relations;

  void add(Item item);  // If the queue has the step already, it moves to its new place.
  void remove(uint64_t id);
  void remove_map(MapNumber map);
  void set_aside(uint64_t id);
  Item* find(uint64_t id);
  // Returns the unit's Trouble, which it first creates if there is none.
  Trouble& trouble_of(uint64_t unit) { return troubles_[unit]; }
  const Trouble* find_trouble(uint64_t unit) const;
  bool has_troubles() const { return !troubles_.empty(); }
  void forget_trouble(uint64_t unit) { troubles_.erase(unit); }
  // Returns a copy of the unit's Trouble, or nothing if it has none or is parked.
  std::optional<Trouble> retries_of(uint64_t unit) const;
  // Lets other steps overtake this one, which is retried later.
  void park(const Item& item);
  void doom(uint64_t unit, const StoreFailure& refusal);

  // How far the server's other writes have come. That decides when a refused write is retried, and
  // when it is given up (O11).
  struct Progress {
    uint64_t scanned;           // The queue has the steps up to this sequence number.
    uint64_t others_tried;      // Each map of the server has tried its changes up to this one.
    uint64_t recovered_writes;  // how many writes have been stored after a failure
  };
  // Returns the untried steps that may go now, in the order of sending. They stay in the queue.
  std::vector<Item> take_new(const BatchSize& size, int64_t now_ms);
  // Returns the steps of one failed unit whose retry is due, if any. They stay in the queue.
  std::vector<Item> take_retry(const Progress& progress, int64_t now_ms);
  // Returns the earliest time at which take_new() or take_retry() may find more steps. It covers
  // their calls since begin_round().
  int64_t next_ms() const { return next_ms_; }
  void begin_round() { next_ms_ = INT64_MAX; }

  bool waits_for(const Item& later, const Item& earlier) const;
  // Describes the oldest pending steps of one map.
  struct Front {
    uint64_t untried = UINT64_MAX;  // the order of the first step that has not failed
    int64_t since_ms = INT64_MAX;   // when the oldest step was made
  };
  std::array<Front, kMapNumbers> fronts() const;
  // The orders of a map's first write-behind and of its first such delete. Parked ones do not
  // count.
  struct Firsts {
    uint64_t step = UINT64_MAX, deletion = UINT64_MAX;
  };
  Firsts firsts_of(MapNumber map) const;
  // Returns, for each map, the key of a step that keeps other steps waiting, and has not passed
  // since this time. The map has that step, or one of the others. The key is empty if there is
  // none.
  std::array<std::string, kMapNumbers> hold_ups(int64_t since_ms) const;
  // Returns the first step of each lane, and the steps of the first write-through request.
  std::vector<Item> first_steps() const;

 private:
  // Returns the step's position in its lane. That is its order, except that a write which version
  // 0.5.0 or older has logged goes before all other steps.
  static int64_t place_of(const Item& item);
  // A lane has the steps of one map and one kind, sorted by place_of().
  using Lane = std::map<int64_t, Item*>;
  using Unit = std::span<Item* const>;
  // The state of one call of take_new(), which visits the steps of all lanes in their order.
  struct Walk {
    Lanes passed;                        // the lanes in which a step was left behind
    std::unordered_set<uint64_t> taken;  // the ids of the steps in the batch
    std::bitset<kMapNumbers> written;    // the maps for which the batch has more than deletes
    std::unordered_set<uint64_t> transactions;  // the requests whose steps may overfill the batch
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

  std::unordered_map<uint64_t, Item> items_;  // all steps, by their ids
  std::array<Lane, kLanes> lanes_;            // the write-behinds, unless parked or set aside
  std::map<uint64_t, std::vector<Item*>> requests_;  // the write-throughs, by their units
  std::map<uint64_t, Trouble> troubles_;             // the failed units, by their ids
  std::set<uint64_t> held_;  // the ids of the steps that are parked or set aside
  int64_t next_ms_ = INT64_MAX;
};

}  // namespace cobnut::store
