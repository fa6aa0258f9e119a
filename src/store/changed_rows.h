// What becomes of the steps of a key whose row lacks a value that one of them has built on (rule
// O19 of README.md). REQUIRES: the key's shard is held.
#pragma once

#include <span>

#include "shard/outbox.h"
#include "store/store_link.h"

namespace cobnut::store {

using ChangedCells = std::span<const RowWriteResult::Cell>;

// For a step in doubt. If each cell has the value of this step or a later one, the steps up to that
// one no longer write it. False: another writer has changed one, and nothing has changed here.
bool skip_stored_cells(Outbox& outbox, const OutboxEntry& entry, const OutboxStep& step,
                       ChangedCells cells);

// Adds the increments of this step and the later ones to what the cells have now. False: one is no
// sum, and nothing has changed.
bool recompute_sums(Outbox& outbox, const Key& key, const OutboxStep& step, ChangedCells cells);

}  // namespace cobnut::store
