// The steps that a writer has yet to send, and which of them may go next (src/store/WRITES.md). It
// only names steps. The writer looks each one up again just before it sends it.
//
// A write-behind is a unit of its own. The write-throughs of one request to a SQL store are one
// unit, which is sent and fails as a whole. Pure. Times are monotonic.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "store/map_relations.h"
#include "store/retry_rules.h"

namespace cobnut::store {

class ChangeQueue {
 public:
  struct Item {
    // These are as in OutboxStep.
    uint64_t id, order;
    OutboxStep::Kind kind;
    bool is_held = false, is_in_doubt = false;
    int64_t since_ms = 0, deleted_ms = 0;
    TicketPointer after;

    uint64_t unit = id;
    uint64_t previous = 0;  // the id of its key's step before it
    uint32_t shard = 0;
    MapNumber map = kNoMap;
    size_t bytes = 0;
    bool is_through = false;
    bool is_aside = false;
    bool has_become_delete = false;  // after it took its place, so it is younger than its lane
    bool was_recomputed = false;

    size_t lane() const { return lane_of(map, kind); }
  };
  static Item item_of(const Outbox::Placed& placed, uint32_t shard, bool is_sql);
  static uint64_t unit_of_request(uint64_t request) { return request | uint64_t{1} << 63; }

  // A unit that has failed. It is sent alone from then on.
  struct Trouble {
    RetryState retry_state;
    bool is_under_way = false;  // as a slow write
    bool is_parked = false;     // No step waits for it.
    // It was refused. It is tried again after the changes up to this number.
    std::optional<uint64_t> horizon;
    std::optional<StoreFailure> refusal;
    uint64_t refused_number = 0;  // the last change that its failed attempt had; 0: any
    bool is_doomed = false;       // It is not sent again, but given up for that refusal.
  };

  // What the writer says of a map before it takes steps.
  struct MapState {
    bool is_open = false;
    bool is_sql = false;
    uint64_t due = 0;  // its steps up to this order have waited for write-delay
    int64_t delete_delay_ms = 0;
  };
  std::array<MapState, kMapNumbers> maps;
  MapRelations relations;

  void add(Item item);  // A known step moves to its new place.
  void remove(uint64_t id);
  void remove_map(MapNumber map);
  void set_aside(uint64_t id);
  Item* find(uint64_t id);
  Trouble& trouble_of(uint64_t unit) { return troubles_[unit]; }
  const Trouble* find_trouble(uint64_t unit) const;
  bool has_troubles() const { return !troubles_.empty(); }
  void forget_trouble(uint64_t unit) { troubles_.erase(unit); }
  std::optional<Trouble> retries_of(uint64_t unit) const;  // nothing: it has none, or was refused
  void park(const Item& item);
  void doom(uint64_t unit, const StoreFailure& refusal);

  // What a refused write is compared with (O11).
  struct Progress {
    uint64_t scanned;       // the queue has the steps up to this number
    uint64_t others_tried;  // each map of the server has tried its changes up to this one
    uint64_t recovered_writes;
  };
  // Both return steps in the order of sending, which stay in the queue.
  std::vector<Item> take_new(size_t steps_max, int64_t now_ms);
  std::vector<Item> take_retry(const Progress& progress, int64_t now_ms);  // one unit
  int64_t next_ms() const { return next_ms_; }  // when those may find more. Each lowers it.
  void begin_round() { next_ms_ = INT64_MAX; }

  bool waits_for(const Item& later, const Item& earlier) const;
  // The writes that deletes of these maps may overtake and destroy (O15).
  std::vector<Item> held_writes(const std::bitset<kMapNumbers>& deleting) const;
  struct Front {
    uint64_t untried = UINT64_MAX;  // the first step that has not failed
    int64_t since_ms = INT64_MAX;   // the age of the oldest one
  };
  std::array<Front, kMapNumbers> fronts() const;
  std::vector<Item> first_steps() const;  // the head of each lane, and the first request

 private:
  // A write of an older version goes before all other steps.
  static int64_t place_of(const Item& item);
  using Lane = std::map<int64_t, Item*>;
  using Unit = std::span<Item* const>;
  struct Walk {
    Lanes passed;  // lanes with a step that stays behind
    std::unordered_set<uint64_t> taken;
    std::bitset<kMapNumbers> written;  // maps of the taken steps that are no deletes
  };

  void unlink(const Item& item);
  void hurry();
  bool hurry_for(size_t lane, uint64_t order);
  bool holds_up_lane(const Item& item, const Walk& walk, int64_t now_ms);
  bool is_young_delete(const Item& item, int64_t now_ms);
  bool waits_in_walk(const Item& item, const Walk& walk, int64_t now_ms);
  bool needs_new_batch(const Item& item, const Walk& walk);
  bool is_first(Unit unit, int64_t now_ms);
  bool has_pending(const Lanes& lanes, int64_t before) const;
  bool is_due(const Trouble& trouble, const Item& item, const Progress& progress, int64_t now_ms);
  std::vector<Item*> items_of(uint64_t unit);

  std::unordered_map<uint64_t, Item> items_;         // by id
  std::array<Lane, kLanes> lanes_;                   // write-behinds that are not parked or aside
  std::map<uint64_t, std::vector<Item*>> requests_;  // write-throughs, by unit
  std::map<uint64_t, Trouble> troubles_;             // by unit
  std::set<uint64_t> held_;
  int64_t next_ms_ = INT64_MAX;
};

}  // namespace cobnut::store
