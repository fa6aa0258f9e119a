// Requests at simulated machines, by the table of executor/admission/redirects.h, and a reshard.
#include "tests/simulator/clients.h"

namespace cobnut::cluster {
namespace {

// Calls `leave` when ASK may leave, or the reply that a migrating slot is empty.
void hand_on(Machine& source, uint16_t slot, std::function<void()> leave) {
  if (source.process.writer != nullptr && source.settings.keeps(Safeguard::kAskAfterRemoval))
    return source.copy->reply_after_all(std::move(leave));
  source.copy->reply(slot, std::move(leave));
}

}  // namespace

// ---- clients

void Clients::forget_writes() {
  written_.reset();
  round_++;
}

void Clients::request(size_t key, bool writes) {
  for (size_t machine = 0; machine < network_.size(); machine++) request_at(machine, key, writes);
}

void Clients::request_at(size_t machine, size_t key, bool writes) {
  if (network_[machine].is_alive() && is_owned(network_[machine].process.slots[slot_of_key(key)]))
    send(machine, {key, writes, false, judge_.acknowledged(key), round_});
}

void Clients::send(size_t machine, const Request& request) {
  network_.at(network_.now_ms(), machine, [=, this] { run(machine, request); });
}

// A request that would have to wait is given up.
void Clients::run(size_t machine, const Request& request) {
  Machine::Process& process = network_[machine].process;
  SimulatedCopy& copy = *network_[machine].copy;
  const uint16_t slot = slot_of_key(request.key);
  const SlotState state = process.slots[slot];
  if (!is_owned(state) && !(state == SlotState::kImporting && request.is_asking)) return;
  if (!process.is_writable(network_.now_ms()) || !process.takes_requests ||
      (process.slot_migrator != nullptr && process.slot_migrator->is_closed(slot)) ||
      (request.writes && migrating == std::pair(machine, slot)))
    return;
  SimulatedWriter* const writer = is_stored(request.key) ? process.writer.get() : nullptr;
  // A MIGRATE that has ended without an answer drops a stored key.
  if (writer != nullptr && writer->in_doubt == request.key &&
      migrating != std::pair(machine, slot)) {
    writer->in_doubt.reset();
    copy.set_key(request.key, 0);
  }
  Value value = copy.newest().keys[request.key];
  if (state == SlotState::kMigrating && value == 0 && copy.entry_of(request.key) == nullptr) {
    if (writer == nullptr || !writer->awaits_fence()) redirect(machine, request);
    return;
  }
  if (writer != nullptr) {
    const std::optional<Value> found = writer->value_of(request.key, request.writes);
    if (!found) return;
    value = *found;
  }
  if (request.writes) {
    value = judge_.append_to(value);
    writer != nullptr ? copy.write_row(request.key, value) : copy.set_key(request.key, value);
  }
  const auto reply = [=, this, &copy] {
    copy.reply(slot, [=, this] { take_reply(machine, request, value); });
  };
  writer != nullptr ? writer->await_row(request.key, reply) : reply();
}

void Clients::redirect(size_t machine, Request request) {
  const uint16_t slot = slot_of_key(request.key);
  const ClusterView& view = *network_.cached_view(machine);
  const auto open = std::ranges::find(view.open_slots, slot, &OpenSlot::slot);
  if (std::exchange(request.is_asking, true) || open == view.open_slots.end()) return;
  hand_on(network_[machine], slot, [this, request, node = view.nodes[open->node]] {
    if (const Machine* target = network_.machine_at(node.ip, node.port))
      send(network_.index_of(*target), request);
  });
}

void Clients::take_reply(size_t machine, const Request& request, Value shown) {
  const bool was_clean = judge_.verdict().empty();
  judge_.take_reply(request.key, request.acknowledged, shown);
  if (request.writes && request.round == round_) written_.set(request.key);
  if (was_clean && !judge_.verdict().empty())
    network_.say(machine, (request.writes ? "A write to " : "A read of ") + judge_.verdict());
}

// ---- the operator

std::string replica_set_of(Network& network, size_t machine) {
  return network.cached_view(machine)->myself().replica_set_id;
}

std::optional<size_t> master_of(Network& network, const std::string& replica_set) {
  std::optional<size_t> best;
  const auto epoch_of = [&](size_t i) { return network.cached_view(i)->myself().config_epoch; };
  for (size_t i = 0; i < network.size(); i++) {
    if (!network[i].is_alive() || !network[i].process.role.is_master) continue;
    if (replica_set_of(network, i) == replica_set && (!best || epoch_of(i) > epoch_of(*best)))
      best = i;
  }
  return best;
}

void Reshard::begin(size_t key, size_t source, size_t target) {
  first_key_ = key / 2 * 2;
  source_replica_set_ = replica_set_of(network_, source);
  target_replica_set_ = replica_set_of(network_, target);
  is_open_ = has_sent_key_ = false;
  step_ = Step::kImporting;
  waits_until_ms_ = 0;
}

void Reshard::advance() {
  using How = admin_request::SetSlot::How;
  constexpr int64_t kTimeoutMs = 400;
  if (is_idle() || network_.now_ms() < waits_until_ms_) return;
  if (waits_until_ms_ != 0 && step_ <= Step::kKeys) step_ = Step::kImporting;  // it has timed out
  waits_until_ms_ = network_.now_ms() + kTimeoutMs;
  request_++;
  clients_.migrating.reset();
  const std::optional<size_t> source = master_of(network_, source_replica_set_);
  const std::optional<size_t> target = master_of(network_, target_replica_set_);
  const auto exists = [this](const std::string& replica_set) {
    for (size_t i = 0; i < network_.size(); i++)
      if (!network_[i].is_alive() || replica_set_of(network_, i) == replica_set) return true;
    return false;
  };
  if (!is_open_ && !exists(source_replica_set_)) step_ = Step::kStable;
  if ((!is_open_ && !exists(target_replica_set_)) ||
      (step_ == Step::kNodeAtSource && !exists(source_replica_set_)))
    step_ = Step::kIdle;
  if (step_ == Step::kStable && target)
    return set_slot(*target, How::kStable, *target, Step::kIdle);
  if (step_ == Step::kNodeAtTarget && target)
    return set_slot(*target, How::kNode, *target, Step::kNodeAtSource);
  if (!source || !target) return;
  if (step_ == Step::kImporting) set_slot(*target, How::kImporting, *source, Step::kMigrating);
  if (step_ == Step::kMigrating) set_slot(*source, How::kMigrating, *target, Step::kKeys);
  if (step_ == Step::kKeys) migrate_key(*source, *target);
  if (step_ == Step::kNodeAtSource) set_slot(*source, How::kNode, *target, Step::kIdle);
}

// The next step follows after a while, so that faults and requests fall in between.
std::function<void()> Reshard::on_reply(Step next) {
  return [this, next, request = request_] {
    if (request != request_) return;
    step_ = next;
    waits_until_ms_ = 0;
  };
}

void Reshard::set_slot(size_t machine, admin_request::SetSlot::How how, size_t other, Step next) {
  admin_request::SetSlot set_slot = {slot_of_key(first_key_), how, network_[other].id};
  network_.at(network_.now_ms(), machine, [=, this, request = request_]() mutable {
    if (request != request_) return;
    const Change& data = network_[machine].copy->newest();
    set_slot.has_keys = data.keys[first_key_] != 0 || data.keys[first_key_ + 1] != 0;
    if (how == admin_request::SetSlot::How::kImporting) {
      const auto has_slot = [&](const auto& named) { return named.second.slots[set_slot.slot]; };
      set_slot.has_keys &= std::ranges::any_of(data.records->migrations, has_slot);
    } else if (const SimulatedWriter* const writer = network_[machine].process.writer.get()) {
      set_slot.has_keys |= network_[machine].copy->has_entries(SlotSet().set(set_slot.slot));
      set_slot.awaits_fence = writer->awaits_fence();
    }
    // An attempt that has timed out may have worked, and the slot may have moved on since.
    const SlotState state = network_[machine].process.slots[set_slot.slot];
    const bool is_open = state == SlotState::kImporting || state == SlotState::kMigrating;
    if (step_ >= Step::kNodeAtTarget && !is_open && network_[machine].process.role.is_master)
      return network_[machine].copy->reply_after_all(on_reply(next));
    const std::string answer = network_.administer(machine, set_slot);
    network_.say(machine, "SETSLOT " + std::to_string(set_slot.slot) + ", step " +
                              std::to_string(static_cast<int>(step_)) + ": " + answer);
    is_open_ |= step_ == Step::kMigrating && answer == "OK";
    if (answer == "OK") return network_[machine].copy->reply_after_all(on_reply(next));
    is_open_ &= has_sent_key_ || !answer.starts_with("ERR I'm not the owner");
    if (!is_open_) on_reply(Step::kStable)();
  });
}

// MIGRATE holds up the slot until the source has fenced, has sent the key's entry, and its backups
// know that.
bool Reshard::awaits_store(size_t source, size_t key) {
  SimulatedWriter* const writer = network_[source].process.writer.get();
  if (writer == nullptr) return false;
  const SimulatedCopy& copy = *network_[source].copy;
  const Changes& log = copy.log();
  const auto awaited = std::exchange(awaited_, std::nullopt);
  if (!writer->holds_keys_back() && copy.entry_of(key) == nullptr) {
    if (!is_stored(key) || copy.newest().keys[key] == 0 ||
        !network_[source].settings.keeps(Safeguard::kAskAfterRemoval))
      return false;
    const bool goes_on = awaited && awaited->second <= log.size() &&
                         log[awaited->second - 1].number == awaited->first;
    if (goes_on && copy.is_answered(awaited->second)) return false;
    awaited_ =
        goes_on ? *awaited : std::pair<uint64_t, StreamPosition>(log.back().number, log.size());
  }
  clients_.migrating = {source, slot_of_key(key)};
  writer->hurry();
  waits_until_ms_ = 0;
  return true;
}

// MIGRATE with REPLACE. The source deletes the key when the target has acknowledged it.
void Reshard::migrate_key(size_t source, size_t target) {
  const uint16_t slot = slot_of_key(first_key_);
  SimulatedCopy& from = *network_[source].copy;
  const size_t key = from.newest().keys[first_key_] != 0 ? first_key_ : first_key_ + 1;
  const Value value = from.newest().keys[key];
  const auto is_ready = [=, this, request = request_](size_t machine, SlotState state) {
    const Machine::Process& process = network_[machine].process;
    return request == request_ && process.slots[slot] == state &&
           process.is_writable(network_.now_ms()) && network_.now_ms() >= process.paused_until_ms;
  };
  if (!is_ready(source, SlotState::kMigrating) || awaits_store(source, key)) return;
  if (value == 0) return hand_on(network_[source], slot, on_reply(Step::kNodeAtTarget));
  SimulatedWriter* const writer = network_[source].process.writer.get();
  if (writer != nullptr && is_stored(key)) writer->in_doubt = key;
  clients_.migrating = {source, slot};
  has_sent_key_ = true;
  const auto remove = [=, this, &from, role = from.role_epoch(), life = network_[source].life] {
    if (network_[source].life != life) return;
    network_.at(network_.arrival_ms(target, source, Port::kClients), source, [=, this, &from] {
      if (!is_ready(source, SlotState::kMigrating) || from.role_epoch() != role) return;
      from.set_key(key, 0);
      if (writer != nullptr) writer->in_doubt.reset();
      clients_.migrating.reset();
      from.reply_after_all(on_reply(Step::kKeys));
    });
  };
  network_.at(network_.arrival_ms(source, target, Port::kClients), target, [=, this] {
    if (!is_ready(target, SlotState::kImporting)) return;
    network_[target].copy->set_key(key, value);
    network_[target].copy->reply(slot, remove);
  });
}

}  // namespace cobnut::cluster
