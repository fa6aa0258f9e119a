#include "store/changed_rows.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/decimal.h"
#include "store_protocol/cell_equality.h"

namespace cobnut::store {
namespace {

using Steps = std::list<OutboxStep>::const_iterator;
using NewChanges = std::map<uint64_t, RowChange>;  // by the order of their steps

RowChange& new_change(NewChanges& changes, const OutboxStep& step) {
  return changes.try_emplace(step.order, *step.change).first->second;
}

bool overwrites(const RowChange& change, Bytes field) {
  return change.basis_of(field) == nullptr &&
         (change.has_whole_value() || change.fields.contains(field));
}

bool leaves_cell(const RowChange& change, const RowWriteResult::Cell& cell) {
  if (!change.has_whole_value() && !change.fields.contains(cell.field)) return false;
  const std::string* const value = change.row.value_of(cell.field);
  return value != nullptr && cell.value ? is_same_cell(*value, *cell.value)
                                        : value == nullptr && !cell.value;
}

bool add_to(std::string* text, Bytes shift) {
  std::optional<std::string> sum = text != nullptr ? add_decimals(*text, shift) : std::nullopt;
  if (sum) *text = std::move(*sum);
  return sum.has_value();
}

// The later steps show the cell too, until one of them does anything but add to it.
bool shift_cell(NewChanges& changes, Steps first, Steps end, const RowWriteResult::Cell& cell) {
  const RowChange::Basis* const own = first->change->basis_of(cell.field);
  if (own == nullptr || !own->is_sum) return false;
  const auto shift = subtract_decimals(cell.value.value_or("0"), own->old.value_or("0"));
  for (Steps step = first; step != end && shift; ++step) {
    const RowChange::Basis* const known = step->change->basis_of(cell.field);
    if (overwrites(*step->change, cell.field) || (known != nullptr && !known->is_sum)) break;
    RowChange& change = new_change(changes, *step);
    if (!add_to(change.row.value_of(cell.field), *shift)) return step != first;
    const auto basis = std::ranges::find(change.bases, cell.field, &RowChange::Basis::field);
    if (step == first) basis->old = cell.value;
    if (step != first && basis != change.bases.end() && basis->old) add_to(&*basis->old, *shift);
  }
  return shift.has_value();
}

}  // namespace

bool skip_stored_cells(Outbox& outbox, const OutboxEntry& entry, const OutboxStep& step,
                       ChangedCells cells) {
  const Steps first = outbox.find_step(step.order)->step;
  const Steps end = std::find_if(first, entry.steps.end(),
                                 [](const OutboxStep& each) { return !each.is_in_doubt; });
  NewChanges changes;
  for (const RowWriteResult::Cell& cell : cells) {
    const Steps stored = std::find_if(
        first, end, [&](const OutboxStep& each) { return leaves_cell(*each.change, cell); });
    if (stored == end || step.change->basis_of(cell.field) == nullptr) return false;
    for (Steps each = first; each != std::next(stored) && !overwrites(*each->change, cell.field);
         ++each) {
      RowChange& change = new_change(changes, *each);
      change.fields.erase(cell.field);
      std::erase_if(change.bases, [&](const auto& basis) { return basis.field == cell.field; });
    }
  }
  for (auto& [order, change] : changes) outbox.set_change(order, std::move(change));
  return true;
}

bool recompute_sums(Outbox& outbox, const Key& key, const OutboxStep& step, ChangedCells cells) {
  const auto [named, first] = *outbox.find_step(step.order);
  NewChanges changes;
  for (const RowWriteResult::Cell& cell : cells) {
    if (!shift_cell(changes, first, named->second.steps.end(), cell)) return false;
  }
  // The row exists now, so the step builds on its values.
  RowChange& own = changes.at(step.order);
  if (own.scope == RowChange::Scope::kCreate) {
    own.scope = RowChange::Scope::kPatch;
    for (RowChange::Basis& basis : own.bases) {
      const bool is_null =
          std::ranges::count(cells, basis.field, &RowWriteResult::Cell::field) == 0;
      if (is_null && basis.old && basis.is_sum)
        add_to(own.row.value_of(basis.field), *subtract_decimals("0", *basis.old));
      if (is_null) basis.old.reset();
    }
  }
  for (auto& [order, change] : changes) outbox.set_change(order, std::move(change));
  outbox.edit(key, [](OutboxEntry& entry) {
    RowChange sum = *entry.change;
    sum.row = entry.steps.back().change->row;
    entry.change = entry.steps.size() == 1 ? entry.steps.back().change
                                           : std::make_shared<const RowChange>(std::move(sum));
    entry.is_stale = true;
  });
  return true;
}

}  // namespace cobnut::store
