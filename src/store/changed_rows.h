// Repairs the steps of a key after the store has found that its row no longer has a value that a
// step has built on (O19). An increment, for example, builds on the old value of its field.
//
// Both functions REQUIRE that the key's shard is held.
#pragma once

#include <span>

#include "shard/outbox.h"
#include "store/store_link.h"

namespace cobnut::store {

// The cells in which the row differs from what the step expected, with their current values.
using ChangedCells = std::span<const RowWriteResult::Cell>;

// Handles a step that an earlier attempt may have stored. If each cell has the value that this step
// or a later one in doubt writes, the steps up to that one no longer write the cell. Otherwise
// another writer has changed a cell. It then returns false, and changes nothing.
bool skip_stored_cells(Outbox& outbox, const OutboxEntry& entry, const OutboxStep& step,
                       ChangedCells cells);

// Applies the increments of this step and the later ones to the cells' current values. Returns
// false, and changes nothing, if the step does anything else to a cell than add to it.
bool recompute_sums(Outbox& outbox, const Key& key, const OutboxStep& step, ChangedCells cells);

}  // namespace cobnut::store
