#include "cluster/slot_migration/migration_manager.h"

#include <algorithm>
#include <utility>

#include "cluster/slot_migration/migration_checks.h"
#include "cluster/slot_migration/slot_export.h"
#include "cluster/slot_migration/slot_import.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kRecordsEveryMs = 100;
constexpr char kMayLackKeys[] = "This master may lack keys, and waits for an election";

}  // namespace

// ---- any thread

MoveBoard::Entry Moves::entry_of(const MoveRecord& record, bool is_import) const {
  const std::string myself = context_.host.view()->myself().id;
  return {.facts = {.name = record.name,
                    .is_import = is_import,
                    .source = is_import ? record.peer : myself,
                    .target = is_import ? myself : record.peer,
                    .state = "connecting"},
          .slots = record.slots};
}

Result<std::vector<MoveRecord>> Moves::admit_exports(const std::vector<ExportOrder>& orders,
                                                     const std::vector<std::string>& names) {
  const std::shared_ptr<const ClusterView> view = context_.host.view();
  if (Status fit = check_exports(*view, orders); !fit.ok()) return Error{fit.error()};
  if (!context_.host.leads(context_.host.role())) return Error{kMayLackKeys};
  std::vector<MoveRecord> records;
  std::vector<MoveBoard::Entry> entries;
  for (const ExportOrder& order : orders) {
    records.push_back({names[records.size()], MoveRecord::Kind::kGiven, order.target,
                       group_of(*view->find(order.target)), slots_in(order.ranges)});
    entries.push_back(entry_of(records.back(), false));
  }
  if (Status added = context_.board.add(entries); !added.ok()) return Error{added.error()};
  return records;
}

MoveRecord Moves::record_of(const ImportOrder& order) const {
  const std::shared_ptr<const ClusterView> view = context_.host.view();
  const NodeView* const source = view->find(order.source);
  return {order.name, MoveRecord::Kind::kArriving, order.source,
          source != nullptr ? group_of(*source) : order.source, slots_in(order.ranges)};
}

Status Moves::check(const ImportOrder& order) const {
  if (Status fit = check_import(*context_.host.view(), order); !fit.ok()) return fit;
  if (!context_.host.leads(context_.host.role())) return Error{kMayLackKeys};
  return order.resumes ? Ok{} : context_.board.has_room_for(entry_of(record_of(order), true));
}

void Moves::amend(std::vector<action::SetSlot>& changes) const {
  if (changes.empty()) return;
  for (const MoveRecord& record : context_.host.records()) {
    for (action::SetSlot& change : changes) {
      if (!record.slots[change.slot]) continue;
      if (record.kind == MoveRecord::Kind::kGiven && is_owned(change.role))
        change.role = SlotState::kElsewhere;
      if (record.kind == MoveRecord::Kind::kTaken &&
          context_.host.state_of(change.slot) != SlotState::kMigrating)
        change.drops_keys = false;
    }
  }
}

std::optional<SlotSet> Moves::hidden_slots() const {
  std::optional<SlotSet> slots;
  for (const MoveRecord& record : context_.host.records()) {
    if (record.kind != MoveRecord::Kind::kGiven) slots = slots.value_or(SlotSet()) | record.slots;
  }
  if (!slots) return std::nullopt;
  return context_.host.in_state(*slots, SlotState::kElsewhere);
}

// ---- the start

// The slots of a move in a snapshot may have moved again, so they are neither claimed nor granted.
void Moves::prepare(input::Start& start) {
  MoveHost& host = context_.host;
  const std::shared_ptr<const ClusterView> view = host.view();
  for (const MoveRecord& record : host.all_records()) {
    const bool decides =
        record.kind == MoveRecord::Kind::kGiven || record.kind == MoveRecord::Kind::kTaken;
    if (!host.is_own(record) || (start.is_snapshot && decides)) {
      if (view->myself().has(node_flag::kMaster)) host.erase(record);
      continue;
    }
    const SlotSet foreign = record.slots & ~owned_by(*view, record.slots, view->myself().id);
    std::erase_if(start.slots_with_keys, [&](uint16_t slot) { return foreign[slot]; });
  }
}

// ---- the mover's thread

void Moves::begin_exports(const std::vector<MoveRecord>& records) {
  for (const MoveRecord& record : records)
    moves_.push_back(std::make_unique<SlotExport>(context_, record, false));
}

void Moves::begin_import(std::unique_ptr<MoveLink> link, const ImportOrder& order) {
  const auto is_same = [&](const auto& move) { return move->name() == order.name; };
  const auto older = std::ranges::find_if(moves_, is_same);
  if (older != moves_.end() && order.resumes && (*older)->is_import()) {
    moves_.erase(older);
    context_.board.end(order.name, MigrationStats::End::kFailed, "The source has connected anew");
  }
  const MoveRecord record = record_of(order);
  // Another move may have begun since check().
  if (std::ranges::any_of(moves_, is_same) || !context_.board.add({entry_of(record, true)}).ok())
    return;
  moves_.push_back(std::make_unique<SlotImport>(context_, record, order.resumes, std::move(link)));
}

int64_t Moves::step(int64_t now_ms) {
  int64_t wait_ms = kRecordsEveryMs;
  std::erase_if(moves_, [&](const std::unique_ptr<Move>& move) {
    const int64_t next_ms = move->step(now_ms);
    if (next_ms == Move::kOver) records_due_ms_ = 0;
    wait_ms = std::min(wait_ms, next_ms);
    return next_ms == Move::kOver;
  });
  if (now_ms >= records_due_ms_)
    records_due_ms_ = now_ms + (tend_records() ? Move::kSoon : kRecordsEveryMs);
  return std::min(now_ms + wait_ms, records_due_ms_);
}

// A replaced master that keeps some slots goes on under a new id of its group, and its records with
// it. Any other record of another group is from an earlier membership.
void Moves::tend_foreign_records() {
  MoveHost& host = context_.host;
  const uint64_t role = host.role();
  const std::shared_ptr<const ClusterView> view = host.view();
  for (const MoveRecord& record : host.all_records()) {
    if (host.is_own(record)) continue;
    const bool stays = led_ == std::pair(role, record.group) && !view->myself().slots.empty();
    const auto settle = [&] { stays ? static_cast<void>(host.store(record)) : host.erase(record); };
    if (!host.write(role, settle)) return;
  }
  led_ = {role, view->myself().group_id};
}

// This is where a new or restarted master finds the moves of its group. True: more is due soon.
bool Moves::tend_records() {
  const MoveHost& host = context_.host;
  if (host.leads(host.role())) tend_foreign_records();
  std::vector<MoveRecord> left;
  bool resumes = false;
  for (MoveRecord& record : host.leads(host.role()) ? host.records() : std::vector<MoveRecord>()) {
    const auto runs = [&](const auto& move) { return move->name() == record.name; };
    if (std::ranges::any_of(moves_, runs)) continue;
    if (record.kind != MoveRecord::Kind::kGiven) {
      left.push_back(std::move(record));
    } else if (context_.board.add({entry_of(record, false)}).ok()) {
      moves_.push_back(std::make_unique<SlotExport>(context_, std::move(record), true));
      resumes = true;
    }
  }
  return leftovers_.tend(left) || resumes;
}

}  // namespace cobnut::cluster
