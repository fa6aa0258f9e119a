#include "cluster/slot_migration/migration_manager.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/format.h"
#include "base/text.h"
#include "cluster/bus_message.h"
#include "cluster/slot_migration/slot_export.h"
#include "cluster/slot_migration/slot_import.h"
#include "cluster/slot_sets.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kRecordsEveryMs = 100;
constexpr char kMayLackKeys[] = "This master may lack keys, and waits for an election";

// ---- whether a migration may begin
// The errors are replies without "ERR ". Where Valkey has the same case, they have its text.

constexpr size_t kMigrationRangesMax = 1024;  // keeps the record of a migration small
constexpr size_t kIdShown = 128;              // bytes

Status check_node(const ClusterView& view, bool minds_open_slots) {
  if (!view.myself().has(node_flag::kMaster))
    return Error{"Slot migration can only be used on primary nodes."};
  if (view.open_slots.empty() || !minds_open_slots) return Ok{};
  const bool imports = std::ranges::any_of(view.open_slots, &OpenSlot::is_importing);
  return Error{imports ? "Slots are being manually imported" : "Slots are being manually migrated"};
}

// Checks that `owner` has all these slots, and that none is in `named`, which holds the slots of
// earlier requests. It adds them to `named`.
Status check_ranges(const ClusterView& view, const std::vector<SlotRange>& ranges,
                    const NodeView& owner, SlotSet* named) {
  if (ranges.empty()) return Error{"No slot ranges specified"};
  if (ranges.size() > kMigrationRangesMax)
    return Error{formatted("A move has at most {} ranges of slots", kMigrationRangesMax)};
  for (const SlotRange& range : ranges) {
    for (uint32_t slot = range.first; slot <= range.last; slot++) {
      if (view.owner_of(slot) == nullptr)
        return Error{formatted("Slot {} has no node served.", slot)};
      if (view.owner_of(slot) != &owner) {
        return Error{&owner == &view.myself()
                         ? "Slots are not served by this node."
                         : "Target node does not agree about current slot ownership"};
      }
      if (named->test(slot)) return Error{"Slot ranges in migrations overlap"};
      named->set(slot);
    }
  }
  return Ok{};
}

// A source that resumes has stopped claiming its slots, so the table may show them with any node.
// While a replica set other than the source's claims one of them, the request is rejected. The
// source then asks that replica set.
Status check_resumed(const ClusterView& view, const std::vector<SlotRange>& ranges,
                     const NodeView& source) {
  const SlotSet claimed = slots_where(slots_in(ranges) & ~view.unclaimed, [&](uint16_t slot) {
    const NodeView* const owner = view.owner_of(slot);
    return owner != nullptr && owner->replica_set_id != source.replica_set_id;
  });
  if (claimed.any()) return Error{"Target node does not agree about current slot ownership"};
  return Ok{};
}

Status check_exports(const ClusterView& view, const std::vector<ExportRequest>& requests) {
  RETURN_IF_ERROR(check_node(view, true));
  SlotSet named;
  for (const ExportRequest& request : requests) {
    RETURN_IF_ERROR(check_ranges(view, request.ranges, view.myself(), &named));
    if (!is_node_id(request.target))
      return Error{"Invalid node name: " + printable(request.target, kIdShown)};
    const NodeView* const target = view.find(request.target);
    if (target == nullptr) return Error{"Unknown node name: " + request.target};
    if (target == &view.myself()) return Error{"Target node can not be this node."};
    if (!target->has(node_flag::kMaster)) return Error{"Target node is not a master"};
  }
  return Ok{};
}

Status check_import(const ClusterView& view, const ImportRequest& request) {
  RETURN_IF_ERROR(check_node(view, !request.resumes));
  if (!is_node_id(request.name)) return Error{"The name of a move has 40 hex digits"};
  const NodeView* const source = is_node_id(request.source) ? view.find(request.source) : nullptr;
  if (source == nullptr) return Error{"Target node does not know the source node"};
  if (source == &view.myself()) return Error{"Source node is target node itself"};
  if (request.resumes && source->keeps_records) return check_resumed(view, request.ranges, *source);
  SlotSet named;
  return check_ranges(view, request.ranges, *source, &named);
}

// ---- migrations that have a record, but no longer run on this master

// A kTaken record shows that the source has granted the slots, so they are claimed without another
// grant. The SlotRecord then replaces the record.
void claim_taken_slots(MigrationHost& host, const MigrationRecord& taken) {
  const bool is_held = (host.slot_record().held & taken.slots).any();
  host.write(host.role_epoch(), [&] {
    if (!is_held)
      host.administer({admin_request::MigrateSlots::Step::kTake, ranges_of(taken.slots),
                       taken.peer_replica_set});
    host.erase(taken);
  });
}

// Drops some keys of the record's slots, and erases the record after the last. Returns false if
// keys are left.
bool drop_left_keys(MigrationHost& host, const MigrationRecord& record) {
  // Keys are dropped only after a failed migration, or when another master has the slots (I25).
  ASSERT(record.kind == MigrationRecord::Kind::kArriving ||
         record.kind == MigrationRecord::Kind::kDropped);
  bool is_done = true;  // stays true if writes are paused, since a quick retry would not help
  host.write(host.role_epoch(), [&] {
    SlotSet slots = host.in_state(record.slots, SlotState::kElsewhere) & ~host.slot_record().held;
    for (const MigrationRecord& other : host.records()) {
      if (other.name != record.name && other.kind != MigrationRecord::Kind::kDropped)
        slots &= ~other.slots;
    }
    is_done = host.drop_keys(slots);
    if (is_done) host.erase(record);
  });
  return is_done;
}

}  // namespace

// ---- any thread

MigrationStatus::Entry MigrationManager::entry_of(const MigrationRecord& record,
                                                  bool is_import) const {
  const std::string myself = context_.host.view()->myself().id;
  return {.stats = {.name = record.name,
                    .is_import = is_import,
                    .source = is_import ? record.peer : myself,
                    .target = is_import ? myself : record.peer,
                    .state = "connecting"},
          .slots = record.slots};
}

Result<std::vector<MigrationRecord>> MigrationManager::admit_exports(
    const std::vector<ExportRequest>& requests, const std::vector<std::string>& names) {
  const std::shared_ptr<const ClusterView> view = context_.host.view();
  RETURN_IF_ERROR(check_exports(*view, requests));
  for (const ExportRequest& request : requests) {  // A split slot is not open in the view (I62).
    if (context_.host.in_state(slots_in(request.ranges), SlotState::kMigrating).any())
      return Error{"Slots are being manually migrated"};
  }
  if (!context_.host.leads(context_.host.role_epoch())) return Error{kMayLackKeys};
  std::vector<MigrationRecord> records;
  std::vector<MigrationStatus::Entry> entries;
  for (const ExportRequest& request : requests) {
    records.push_back({names[records.size()], MigrationRecord::Kind::kGiven, request.target,
                       replica_set_of(*view->find(request.target)), slots_in(request.ranges)});
    entries.push_back(entry_of(records.back(), false));
  }
  RETURN_IF_ERROR(context_.status.add(entries));
  return records;
}

MigrationRecord MigrationManager::record_of(const ImportRequest& request) const {
  const std::shared_ptr<const ClusterView> view = context_.host.view();
  const NodeView* const source = view->find(request.source);
  return {request.name, MigrationRecord::Kind::kArriving, request.source,
          source != nullptr ? replica_set_of(*source) : request.source, slots_in(request.ranges)};
}

Status MigrationManager::check(const ImportRequest& request) const {
  RETURN_IF_ERROR(check_import(*context_.host.view(), request));
  if (!context_.host.leads(context_.host.role_epoch())) return Error{kMayLackKeys};
  return request.resumes ? Ok{} : context_.status.has_room_for(entry_of(record_of(request), true));
}

void MigrationManager::amend(std::vector<action::SetSlot>& changes) const {
  if (changes.empty()) return;
  for (const MigrationRecord& record : context_.host.records()) {
    for (action::SetSlot& change : changes) {
      if (!record.slots[change.slot]) continue;
      if (record.kind == MigrationRecord::Kind::kGiven && is_owned(change.state))
        change.state = SlotState::kElsewhere;
      if (record.kind == MigrationRecord::Kind::kTaken &&
          context_.host.state_of(change.slot) != SlotState::kMigrating)
        change.drops_keys = false;
    }
  }
}

std::optional<SlotSet> MigrationManager::hidden_slots() const {
  std::optional<SlotSet> slots;
  for (const MigrationRecord& record : context_.host.records()) {
    if (record.kind != MigrationRecord::Kind::kGiven)
      slots = slots.value_or(SlotSet()) | record.slots;
  }
  if (!slots) return std::nullopt;
  return context_.host.in_state(*slots, SlotState::kElsewhere);
}

// ---- the start

// A log snapshot may be old, and the slots of its migrations may have moved again. So they are
// neither claimed nor granted.
void MigrationManager::prepare(input::Start& start) {
  MigrationHost& host = context_.host;
  const std::shared_ptr<const ClusterView> view = host.view();
  for (const MigrationRecord& record : host.all_records()) {
    const bool decides = record.kind == MigrationRecord::Kind::kGiven ||
                         record.kind == MigrationRecord::Kind::kTaken;
    if (!host.is_own(record) || (start.is_snapshot && decides)) {
      if (view->myself().has(node_flag::kMaster)) host.erase(record);
      continue;
    }
    const SlotSet foreign = record.slots & ~owned_by(*view, record.slots, view->myself().id);
    std::erase_if(start.slots_with_keys, [&](uint16_t slot) { return foreign[slot]; });
  }
}

// ---- the slot migrator's thread

void MigrationManager::begin_exports(const std::vector<MigrationRecord>& records) {
  for (const MigrationRecord& record : records)
    migrations_.push_back(std::make_unique<SlotExport>(context_, record, false));
}

void MigrationManager::begin_import(std::unique_ptr<MigrationLink> link,
                                    const ImportRequest& request) {
  const auto is_same = [&](const auto& migration) { return migration->name() == request.name; };
  const auto older = std::ranges::find_if(migrations_, is_same);
  if (older != migrations_.end() && request.resumes && (*older)->is_import()) {
    migrations_.erase(older);
    context_.status.end(request.name, MigrationStats::End::kFailed,
                        "The source has connected anew");
  }
  const MigrationRecord record = record_of(request);
  // Another migration may have begun since check().
  if (std::ranges::any_of(migrations_, is_same) ||
      !context_.status.add({entry_of(record, true)}).ok())
    return;
  migrations_.push_back(
      std::make_unique<SlotImport>(context_, record, request.resumes, std::move(link)));
}

int64_t MigrationManager::step(int64_t now_ms) {
  int64_t wait_ms = kRecordsEveryMs;
  std::erase_if(migrations_, [&](const std::unique_ptr<SlotMigration>& migration) {
    const int64_t next_ms = migration->step(now_ms);
    if (next_ms == SlotMigration::kOver) records_due_ms_ = 0;
    wait_ms = std::min(wait_ms, next_ms);
    return next_ms == SlotMigration::kOver;
  });
  if (now_ms >= records_due_ms_)
    records_due_ms_ = now_ms + (check_records() ? SlotMigration::kSoon : kRecordsEveryMs);
  return std::min(now_ms + wait_ms, records_due_ms_);
}

// A replaced master that keeps some slots continues under a new replica set id, and its records
// move to that id. Any other record of another replica set is from an earlier membership, and is
// erased.
void MigrationManager::check_foreign_records() {
  MigrationHost& host = context_.host;
  const uint64_t role_epoch = host.role_epoch();
  const std::shared_ptr<const ClusterView> view = host.view();
  for (const MigrationRecord& record : host.all_records()) {
    if (host.is_own(record)) continue;
    const bool stays =
        led_ == std::pair(role_epoch, record.replica_set) && !view->myself().slots.empty();
    const auto settle = [&] { stays ? static_cast<void>(host.store(record)) : host.erase(record); };
    if (!host.write(role_epoch, settle)) return;
  }
  led_ = {role_epoch, view->myself().replica_set_id};
}

// Resumes or cleans up the recorded migrations that are not running. This is how a new or restarted
// master finds those of its replica set. Returns true if it should be called again soon.
bool MigrationManager::check_records() {
  const MigrationHost& host = context_.host;
  if (host.leads(host.role_epoch())) check_foreign_records();
  std::vector<MigrationRecord> left;
  bool resumes = false;
  for (MigrationRecord& record :
       host.leads(host.role_epoch()) ? host.records() : std::vector<MigrationRecord>()) {
    const auto runs = [&](const auto& migration) { return migration->name() == record.name; };
    if (std::ranges::any_of(migrations_, runs)) continue;
    if (record.kind != MigrationRecord::Kind::kGiven) {
      left.push_back(std::move(record));
    } else if (context_.status.add({entry_of(record, false)}).ok()) {
      migrations_.push_back(std::make_unique<SlotExport>(context_, std::move(record), true));
      resumes = true;
    }
  }
  return clean_up(left) || resumes;
}

// Claims the slots that were taken, drops the keys that were left behind, and then erases the
// records, none of which is kGiven. Returns true if work is left.
bool MigrationManager::clean_up(const std::vector<MigrationRecord>& records) {
  MigrationHost& host = context_.host;
  std::map<std::string, uint64_t> before = std::exchange(seen_at_, {});
  bool has_more = false;
  for (const MigrationRecord& record : records) {
    if (record.kind != MigrationRecord::Kind::kTaken) {
      has_more |= !drop_left_keys(host, record);
      continue;
    }
    const uint64_t position = before.try_emplace(record.name, host.position()).first->second;
    seen_at_[record.name] = position;
    if (host.is_answered(position)) claim_taken_slots(host, record);
  }
  return has_more;
}

}  // namespace cobnut::cluster
