#include "executor/stores/outbox_steps.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "executor/stores/displaced_writes.h"
#include "executor/stores/outbox_records.h"
#include "server_state/stores.h"
#include "store_protocol/store_protocol.h"

namespace cobnut {
namespace {

using StepKind = OutboxStep::Kind;

enum class StepPlace : uint8_t {
  kOwn,
  kOfLast,   // it merges into the last step
  kOfChange  // the last step moves here, and merges with it
};

// `pending` is the key's last step, if the row is sure to be as that leaves it.
bool touches_link(const Store& store, const RowChange& change, const RowChange* pending) {
  const auto catalog = store.catalog();
  if (catalog == nullptr) return true;
  return std::ranges::any_of(catalog->columns, [&](const CatalogColumn& column) {
    const Bytes field = store.has_hashes ? Bytes(column.name) : Bytes();
    if (!column.is_linked || !change.fields.contains(field)) return false;
    if (pending == nullptr || !pending->fields.contains(field)) return true;
    const std::string *const before = pending->row.value_of(field), *const after =
                                                                        change.row.value_of(field);
    return before != nullptr && after != nullptr ? *before != *after : before != after;
  });
}

StepKind kind_of(const Store& store, const RowChange& change, const OutboxStep* last) {
  if (change.kind == RowChange::Kind::kDelete) return StepKind::kDelete;
  if (store.table.writes_run_code.load()) return StepKind::kStructural;
  if (!store.table.is_linked.load() || change.kind == RowChange::Kind::kExpire)
    return StepKind::kPlain;
  const bool has_row = last != nullptr && last->change->kind == RowChange::Kind::kPut &&
                       store.marks->of_cascade.load() < last->order;
  const bool may_insert =
      change.scope != RowChange::Scope::kPatch || (!change.needs_row() && !has_row);
  return may_insert || touches_link(store, change, has_row ? last->change.get() : nullptr)
             ? StepKind::kStructural
             : StepKind::kPlain;
}

// Whether no change of another key lies after the step's place.
bool is_newest(const Store& store, const OutboxStep& step) {
  return !step.is_followed && store.marks->any.load() <= step.number;
}

// For two write-behinds to a SQL store, or two write-throughs of one request.
StepPlace place_in_order(const Store& store, const OutboxStep& last, const OutboxStep& step) {
  const ChangeMarks& marks = *store.marks;
  const bool runs_code =
      (step.kind == StepKind::kDelete ? store.table.deletes_run_code : store.table.writes_run_code)
          .load();
  const bool is_independent = !store.table.is_linked.load() && !runs_code &&
                              !(last.is_delete() && store.table.deletes_run_code.load());
  const bool is_next = is_newest(store, last);
  const bool may_go_back = is_next || (!runs_code && marks.of_code.load() <= last.number);
  if (last.is_delete() && step.kind != StepKind::kDelete) {
    const bool replaces = last.request == step.request ||
                          step.since_ms - last.deleted_ms < store.tuning.write_delay_ms.load();
    if (!replaces) return StepPlace::kOwn;
    return is_independent && may_go_back ? StepPlace::kOfLast : StepPlace::kOfChange;
  }
  if (!may_go_back) return StepPlace::kOwn;
  if (is_independent || step.kind == StepKind::kPlain) return StepPlace::kOfLast;
  if (!is_next || (step.kind == StepKind::kDelete && !last.is_delete())) return StepPlace::kOwn;
  return last.kind == StepKind::kPlain ? StepPlace::kOfChange : StepPlace::kOfLast;
}

// Displaced steps can repeat only an edit of one kind (O29).
bool are_unlike_edits(const RowChange& one, const RowChange& other) {
  const RowChange::Basis *const a = one.basis_of(""), *const b = other.basis_of("");
  return a != nullptr && b != nullptr && (a->edit != b->edit || a->is_sum != b->is_sum);
}

StepPlace place_of(Store& store, const OutboxUsage& load, const OutboxEntry& entry,
                   const OutboxStep& step, const RowChange& change) {
  const OutboxStep& last = entry.steps.back();
  const bool is_sql = store.source.is_sql();
  if (last.is_under_way) return StepPlace::kOwn;
  if (last.is_refused || !entry.set_aside.empty()) return StepPlace::kOfChange;
  if ((last.is_in_doubt || step.is_in_doubt) && is_sql) return StepPlace::kOwn;
  if (entry.displaced != nullptr && are_unlike_edits(*last.change, change)) return StepPlace::kOwn;
  const bool is_through = store.source.write == StoreWrite::kThrough;
  if (is_through && last.request != step.request) {
    const bool merges = is_sql ? last.is_lone_set && step.is_lone_set : !last.is_delete();
    return merges ? StepPlace::kOfLast : StepPlace::kOwn;
  }
  if (!is_sql) return StepPlace::kOfLast;
  const StepPlace place = place_in_order(store, last, step);
  const bool is_full = load.steps.load() >= store.tuning.queue_keys.load() ||
                       load.bytes.load() >= store.tuning.queue_bytes.load();
  if (place != StepPlace::kOwn || is_through || !is_full) return place;
  store.progress.forced_merges.fetch_add(1);
  return step.kind == StepKind::kDelete || last.is_delete() ? StepPlace::kOfChange
                                                            : StepPlace::kOfLast;
}

// The step keeps the time and the doubt of the one that it takes along.
void merge_steps(OutboxStep& step, const OutboxStep& last, StepPlace place) {
  step.id = last.id;
  step.since_ms = last.since_ms;
  step.is_in_doubt |= last.is_in_doubt;
  step.is_held |= last.is_held;
  step.builds |= last.builds;
  step.is_lone_set &= last.is_lone_set;
  step.after = last.after;
  if (step.kind == StepKind::kPlain && last.kind != StepKind::kPlain)
    step.kind = StepKind::kStructural;
  if (place != StepPlace::kOfLast) return;
  step.order = last.order;
  if (last.kind == StepKind::kUnordered) step.kind = last.kind;
}

void note_marks(const Store& store, const OutboxStep& step) {
  ChangeMarks& marks = *store.marks;
  const bool deletes = step.kind == StepKind::kDelete;
  raise_to(marks.any, step.number);
  if ((deletes ? store.table.deletes_run_code : store.table.writes_run_code).load())
    raise_to(marks.of_code, step.number);
  if (deletes && store.table.cascades.load()) raise_to(marks.of_cascade, step.number);
}

}  // namespace

void add_outbox_change(Server& server, Store& store, const Key& key, RowChange change,
                       OutboxStep step, Effects* effects) {
  Shard& shard = server.shards.of(key.position);
  const bool is_through = store.source.write == StoreWrite::kThrough;
  const OutboxEntry* entry = shard.outbox.find(key.bytes);
  // O15, also if the entry is outdated.
  step.is_held |= entry != nullptr && (!entry->set_aside.empty() || entry->displaced != nullptr);
  auto displaced =
      step.is_held && entry->is_outdated() ? displace_steps(server, store, *entry) : nullptr;
  if (shard.outbox.unsent(key.bytes) == nullptr || entry->answer == OutboxEntry::Answer::kStored)
    entry = nullptr;
  // An entry that was made in the other mode, or without steps, is taken along as a whole.
  const bool has_last = entry != nullptr && entry->has_steps() && entry->is_through == is_through;
  const OutboxStep* const last = has_last ? &entry->steps.back() : nullptr;

  step.order = step.id = step.number;
  step.since_ms = step.deleted_ms = shard.keyspace.clock_ms();
  step.kind = kind_of(store, change, last);
  const StepPlace place =
      has_last ? place_of(store, server.stores.outbox_of(entry->map), *entry, step, change)
               : StepPlace::kOwn;
  step.is_followed = place == StepPlace::kOfLast && !is_newest(store, *last);
  note_marks(store, step);

  uint64_t previous = has_last ? last->order : 0;
  if (place != StepPlace::kOwn) {
    previous = entry->steps.size() > 1 ? std::prev(entry->steps.end(), 2)->order : 0;
    merge_steps(step, *last, place);
    change.follow(*last->change);
  } else if (entry != nullptr && !has_last) {
    step.kind = std::max(step.kind, StepKind::kStructural);
    change.follow(*entry->change);
  }
  ASSERT(change.scope != RowChange::Scope::kWhole || entry != nullptr);  // O8
  std::shared_ptr<const RowChange> sum;
  if (previous != 0) {
    RowChange all = change;
    all.follow(*entry->change);
    all.bases.clear();
    sum = std::make_shared<const RowChange>(std::move(all));
  }
  step.change = std::make_shared<const RowChange>(std::move(change));
  put_outbox_entry(server, key, step.number, sum != nullptr ? sum : step.change, is_through,
                   effects);
  put_outbox_step(server, key, previous, std::move(step), effects);
  if (displaced != nullptr) set_displaced_steps(server, key, std::move(displaced), effects);
}

// The steps are held, so no delete that was behind their old places destroys their row (O15).
void retry_displaced_steps(Server& server, Store& store, const Key& key, Effects* effects) {
  for (auto& [order, kind, change] : take_displaced_steps(server, store, key, effects)) {
    add_outbox_change(server, store, key, std::move(change),
                      {.number = order, .is_held = true, .is_in_doubt = true, .request = order},
                      effects);
  }
}

// The last number also covers the steps of the writer's other maps, which may be taken over later.
// Any of the steps may run code or cascade, since the catalogs are not read yet.
void note_inherited_steps(const Server& server, Store& store) {
  ChangeMarks& marks = *store.marks;
  for (std::atomic<uint64_t>* mark : {&marks.any, &marks.of_code, &marks.of_cascade})
    raise_to(*mark, server.stores.last_number());
}

}  // namespace cobnut
