// The writer of a simulated process.
#include "tests/simulator/network.h"

namespace cobnut::cluster {

using Verb = SimulatedDatabase::Verb;

SimulatedWriter::SimulatedWriter(Network& network, size_t machine)
    : network_(network), machine_(machine) {
  role_ = {.inherited = copy().newest().number, .is_first = true};
}

Machine& SimulatedWriter::self() const { return network_[machine_]; }

SimulatedCopy& SimulatedWriter::copy() const { return *self().copy; }

bool SimulatedWriter::keeps(Safeguard safeguard) const { return self().settings.keeps(safeguard); }

void SimulatedWriter::change_role() {
  end_session();
  role_ = {.inherited = copy().newest().number};
}

void SimulatedWriter::end_session() {
  if (session_ != nullptr) network_.database->send(std::exchange(session_, nullptr), Verb::kEnd);
  asked_.reset();
  role_.batch.clear();
}

bool SimulatedWriter::awaits_fence() const {
  return !role_.is_first && !role_.has_fenced && keeps(Safeguard::kFenceFirst);
}

// As Server::leads().
bool SimulatedWriter::leads() const {
  const Machine::Process& process = self().process;
  const auto is_here = [](SlotState state) { return state != SlotState::kElsewhere; };
  return !process.serve.is_down && network_.now_ms() < process.serve.until_ms &&
         !(process.serve.may_be_replaced && keeps(Safeguard::kFailoverDoubt)) &&
         std::ranges::any_of(process.slots, is_here);
}

void SimulatedWriter::step() {
  const Machine::Process& process = self().process;
  if (!process.role.is_master) return;
  if (asked_) take_answer();
  const bool is_paused = network_.now_ms() < process.writes_paused_until_ms;
  if (!is_paused) remove_stored();
  if (asked_) return;
  if (!leads()) return end_session();
  if (is_paused) return;
  if (!role_.has_taken_over) take_over();
  if (role_.has_fenced || !keeps(Safeguard::kFenceFirst)) drop_unanswered();
  if (network_.now_ms() < role_.retries_ms) return;
  if (session_ == nullptr) {
    session_ = network_.database->connect(machine_,
                                          network_.cached_view(machine_)->myself().replica_set_id);
    return ask(role_.forces ? Verb::kFence : Verb::kClaim);
  }
  if (role_.batch.empty()) collect();
  if (!role_.batch.empty() && copy().is_answered(role_.batch_needs)) ask(Verb::kWrite);
}

// ---- a new role

void SimulatedWriter::take_over() {
  role_.has_taken_over = true;
  for (size_t key = 0; key < kSimulatedKeys; key++) {
    if (is_stored(key) && copy().newest().keys[key] != 0 && copy().entry_of(key) == nullptr)
      copy().set_key(key, 0);
  }
  copy().set_aside(
      [this](size_t, const SimulatedEntry& entry) { return copy().is_outdated(entry); });
}

// The write-through of a predecessor. The database may have it, may lack it, or may yet get it.
bool SimulatedWriter::is_unanswered(size_t key, const SimulatedEntry& entry) const {
  return is_written_through(key) && entry.number <= role_.inherited;
}

void SimulatedWriter::drop_unanswered() {
  const std::shared_ptr<const SimulatedOutbox> outbox = copy().newest().outbox;
  for (const auto& [key, entry] : *outbox) {
    if (!is_unanswered(key, entry)) continue;
    copy().set_key(key, 0);
    copy().remove_entry(key);
  }
}

// ---- batches

void SimulatedWriter::ask(Verb verb) {
  constexpr int64_t kAnswerMs = 500;
  asked_ = verb;
  gives_up_ms_ = network_.now_ms() + kAnswerMs;
  network_.database->send(session_, verb, role_.batch);
}

void SimulatedWriter::take_answer() {
  const bool has_answer = session_->answer && network_.database->is_reached_by(machine_);
  if (!has_answer && network_.now_ms() < gives_up_ms_) return;
  if (!has_answer || session_->answer == false) return fail();
  asked_.reset();
  role_.has_fenced = true;
  role_.forces = false;
  role_.refused_until_ms = kForever;
  const SimulatedOutbox batch = std::exchange(role_.batch, {});
  for (const auto& [key, entry] : batch) role_.stored[key] = entry;
  for (Ticket& ticket : std::exchange(role_.tickets, {})) {
    const auto sent = batch.find(ticket.key);
    const bool is_settled = sent != batch.end() && ticket.number <= sent->second.number;
    is_settled ? ticket.reply() : role_.tickets.push_back(std::move(ticket));
  }
}

// A lease that was renewed after a refusal shows that a predecessor has the name.
void SimulatedWriter::fail() {
  constexpr int64_t kBackOffMsMax = 100;
  role_.retries_ms = network_.now_ms() + network_.random_below(kBackOffMsMax);
  if (session_->answer == false) {
    role_.refused_until_ms = std::min(role_.refused_until_ms, self().process.serve.until_ms);
    role_.forces |= network_.now_ms() > role_.refused_until_ms;
  }
  end_session();
}

void SimulatedWriter::collect() {
  constexpr int64_t kWriteDelayMsMax = 300;
  const bool sweeps = network_.now_ms() >= role_.sweeps_ms || drained.any();
  if (sweeps) role_.sweeps_ms = network_.now_ms() + network_.random_below(kWriteDelayMsMax);
  role_.batch_needs = 0;
  for (const auto& [key, entry] : *copy().newest().outbox) {
    const uint16_t slot = slot_of_key(key);
    if (entry.is_aside || self().process.slots[slot] == SlotState::kElsewhere ||
        !(sweeps || is_written_through(key)))
      continue;
    role_.batch[key] = entry;
    role_.batch_needs = std::max(role_.batch_needs, copy().needs_of(slot));
  }
}

void SimulatedWriter::remove_stored() {
  for (const auto& [key, sent] : std::exchange(role_.stored, {})) {
    const SimulatedEntry* const entry = copy().entry_of(key);
    if (entry != nullptr && entry->number == sent.number) copy().remove_entry(key);
  }
}

// ---- requests

std::optional<Value> SimulatedWriter::value_of(size_t key, bool writes) {
  const SimulatedEntry* const entry = copy().entry_of(key);
  if (!role_.has_taken_over || (writes && drained[slot_of_key(key)]) ||
      (entry != nullptr && (entry->is_aside || is_unanswered(key, *entry))))
    return std::nullopt;
  if (const Value in_memory = copy().newest().keys[key]; in_memory != 0) return in_memory;
  if (entry == nullptr && !(role_.has_fenced && network_.database->is_reached_by(machine_)))
    return std::nullopt;
  const Value value = entry != nullptr ? entry->value : network_.database->row(key);
  if (value != 0 && !writes) copy().load_key(key, value);
  return value;
}

void SimulatedWriter::await_row(size_t key, std::function<void()> reply) {
  const SimulatedEntry* const entry = copy().entry_of(key);
  if (entry == nullptr || !is_written_through(key)) return reply();
  role_.tickets.push_back({key, entry->number, std::move(reply)});
}

}  // namespace cobnut::cluster
