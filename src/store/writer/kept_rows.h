// A delete may overtake a write that is held: refused by the store, or outdated. Its batch then
// names the rows of such writes, so that the store refuses a cascade that would destroy one (O15).
// That also holds for other writers' maps (O27). The batch's own session has to read their tables,
// so it defines each of them as a guest, with its own login.
//
// Owner: the writer's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "store/writer/writer_context.h"

namespace cobnut::store {

class KeptRows {
 public:
  explicit KeptRows(WriterContext& writer) : writer_(writer) {}

  // Fills in the batch's kept rows, or its refusal. Returns false if the batch must wait, because
  // its session has ended.
  bool add_to(StepBatch& batch);

 private:
  struct Guest {
    Guest(StorePointer its_store, const Store& host, StoreConnection& connection, uint64_t id);

    const StorePointer store;
    StoreProgram program;
    StoreLink link;
    MaybeStoreFailure unreadable;  // why the session cannot read the table
    uint64_t checked_on = 0;       // the StoreConnection::number() of the last check
    int64_t checked_ms = 0;
  };

  // How the deletes of a batch may harm the writes of one map.
  struct Threat {
    MapNumber map;
    uint64_t last_delete = 0;  // the order of the last one that can reach it; 0: none can
    bool has_foreign_key = false;
    bool overtakes_all = false;  // Its store is unreachable, so they wait for none of its writes.
  };

  bool add_foreign(StepBatch& batch, MapWriter& host, const StorePointer& other,
                   const Threat& threat);
  Guest& guest_of(const StorePointer& other, const MapWriter& host);
  void check(Guest& guest);
  bool is_threatened(const OutboxEntry& entry, const Threat& threat) const;
  void add_keys(StepBatch& batch, StoreLink& link, const Threat& threat);

  WriterContext& writer_;
  Server& server_ = writer_.server;
  // They go by their connection and the name of their map.
  std::map<std::pair<const StoreConnection*, std::string>, std::unique_ptr<Guest>> guests_;
  uint64_t last_guest_id_ = uint64_t{1} << 32;  // The writer's own maps count from 1.
};

}  // namespace cobnut::store
