#include "cluster/moves/mover.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/moves/move_checks.h"
#include "cluster/moves/slot_export.h"
#include "cluster/moves/slot_import.h"
#include "executor/migrator.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kRecordsEveryMs = 100;
constexpr size_t kNameDigits = 40;
constexpr char kMayLackKeys[] = "This master may lack keys, and waits for an election";

}  // namespace

// ---- the main thread

Mover::Mover(Server& server, Cluster& cluster, const Options& options)
    : loop_(*this), context_{server, cluster, loop_, *this, MoveSettings(options)} {}

Status Mover::start_thread() {
  Result<Thread> started = cobnut::start_thread("slot mover", [this] { loop_.run(); });
  if (!started.ok()) return Error{started.error()};
  thread_ = std::move(*started);
  return Ok{};
}

void Mover::end() {
  post_call([this] { ends_ = true; });
  thread_.joinable() ? thread_.join() : loop_.run();
}

// ---- any thread

void Mover::follow_options(const Options& options) {
  post_call([this, settings = MoveSettings(options)] { context_.settings = settings; });
}

void Mover::amend(std::vector<action::SetSlot>& changes) const {
  if (changes.empty()) return;
  for (const MoveRecord& record : context_.records()) {
    for (action::SetSlot& change : changes) {
      if (!record.slots[change.slot]) continue;
      if (record.kind == MoveRecord::Kind::kGiven && is_owned(change.role))
        change.role = SlotState::kElsewhere;
      if (record.kind == MoveRecord::Kind::kTaken &&
          context_.server.cluster.slots.state(change.slot) != SlotState::kMigrating)
        change.drops_keys = false;
    }
  }
}

void Mover::amend(input::Start& start) const {
  const std::shared_ptr<const ClusterView> view = context_.cluster.view();
  for (const MoveRecord& record : context_.records()) {
    const SlotSet foreign = record.slots & ~owned_by(*view, record.slots, view->myself().id);
    std::erase_if(start.slots_with_keys, [&](uint16_t slot) { return foreign[slot]; });
  }
}

std::optional<SlotSet> Mover::hidden_slots() const {
  std::optional<SlotSet> slots;
  for (const MoveRecord& record : context_.records()) {
    if (record.kind != MoveRecord::Kind::kGiven) slots = slots.value_or(SlotSet()) | record.slots;
  }
  return slots ? std::optional(context_.in_state(*slots, SlotState::kElsewhere)) : std::nullopt;
}

MoveBoard::Entry Mover::entry_of(const MoveRecord& record, bool is_import) const {
  const std::string myself = context_.cluster.view()->myself().id;
  return {.facts = {.name = record.name,
                    .is_import = is_import,
                    .source = is_import ? record.peer : myself,
                    .target = is_import ? myself : record.peer,
                    .state = "connecting"},
          .slots = record.slots};
}

Status Mover::start(const std::vector<MoveOrder>& orders) {
  const std::shared_ptr<const ClusterView> view = context_.cluster.view();
  if (Status fit = check_exports(*view, orders); !fit.ok()) return fit;
  if (context_.stops.load()) return Error{"The server stops"};
  if (context_.cluster.refuses_replicas()) return Error{kMayLackKeys};
  std::vector<MoveRecord> records;
  std::vector<MoveBoard::Entry> entries;
  for (const MoveOrder& order : orders) {
    records.push_back({random_hex(kNameDigits), MoveRecord::Kind::kGiven, order.target,
                       group_of(*view->find(order.target)), slots_in(order.ranges)});
    entries.push_back(entry_of(records.back(), false));
  }
  if (Status added = context_.board.add(entries); !added.ok()) return added;
  post_call([this, records = std::move(records)] {
    for (const MoveRecord& record : records)
      moves_.push_back(std::make_unique<SlotExport>(context_, record, false));
  });
  return Ok{};
}

MoveRecord Mover::record_of(const ImportOrder& order) const {
  const std::shared_ptr<const ClusterView> view = context_.cluster.view();
  const NodeView* const source = view->find(order.source);
  return {order.name, MoveRecord::Kind::kArriving, order.source,
          source != nullptr ? group_of(*source) : order.source, slots_in(order.ranges)};
}

Status Mover::check(const ImportOrder& order) const {
  if (Status fit = check_import(*context_.cluster.view(), order); !fit.ok()) return fit;
  if (context_.cluster.refuses_replicas()) return Error{kMayLackKeys};
  if (order.resumes) return Ok{};
  if (context_.server.cluster.migrator->has_strays())
    return Error{"This node still sends the keys of a slot that it has lost"};
  return context_.board.has_room_for(entry_of(record_of(order), true));
}

void Mover::adopt(ConnectedSocket socket, ImportOrder order) {
  post_call([this, socket = std::move(socket), order = std::move(order)] {
    begin_import(socket, order);
  });
}

// ---- its thread

void Mover::begin_import(const ConnectedSocket& socket, const ImportOrder& order) {
  const auto is_same = [&](const auto& move) { return move->name() == order.name; };
  const auto older = std::ranges::find_if(moves_, is_same);
  if (older != moves_.end() && order.resumes && (*older)->is_import()) {
    moves_.erase(older);
    context_.board.end(order.name, MoveFacts::End::kFailed, "The source has connected anew");
  }
  const MoveRecord record = record_of(order);
  // Another move may have begun since check().
  if (context_.stops.load() || std::ranges::any_of(moves_, is_same) ||
      !context_.board.add({entry_of(record, true)}).ok()) {
    close(socket.fd);
    return;
  }
  moves_.push_back(std::make_unique<SlotImport>(context_, record, order.resumes, socket));
}

bool Mover::before_poll() {
  if (ends_) {
    moves_.clear();
    loop_.stop();
    return false;
  }
  if (due_ms_ <= monotonic_clock_ms()) return false;
  loop_.set_alarm(due_ms_);
  return prepare_sleep();
}

void Mover::after_poll() {
  awake();
  deliver_all();
  due_ms_ = INT64_MAX;
  if (context_.stops.load()) return;
  std::erase_if(moves_, [this](const std::unique_ptr<Move>& move) {
    const int64_t now_ms = monotonic_clock_ms();
    const int64_t wait_ms = move->step(now_ms);
    if (wait_ms == Move::kOver) records_due_ms_ = 0;
    due_ms_ = std::min(due_ms_, now_ms + wait_ms);
    return wait_ms == Move::kOver;
  });
  if (const int64_t now_ms = monotonic_clock_ms(); now_ms >= records_due_ms_) tend_records(now_ms);
  due_ms_ = std::min(due_ms_, records_due_ms_);
}

// This is where a new or restarted master finds the moves of its group.
void Mover::tend_records(int64_t now_ms) {
  records_due_ms_ = now_ms + kRecordsEveryMs;
  std::vector<MoveRecord> left;
  const bool is_master = context_.leads(context_.server.replication.epoch.load());
  for (MoveRecord& record : is_master ? context_.records() : std::vector<MoveRecord>()) {
    const auto runs = [&](const auto& move) { return move->name() == record.name; };
    if (std::ranges::any_of(moves_, runs)) continue;
    if (record.kind != MoveRecord::Kind::kGiven) {
      left.push_back(std::move(record));
    } else if (context_.board.add({entry_of(record, false)}).ok()) {
      moves_.push_back(std::make_unique<SlotExport>(context_, std::move(record), true));
      due_ms_ = now_ms;
    }
  }
  if (leftovers_.tend(left, now_ms)) records_due_ms_ = now_ms + Move::kSoon;
}

}  // namespace cobnut::cluster
