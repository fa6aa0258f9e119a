#include "shard/outbox.h"

#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"

namespace cobnut {
namespace {

constexpr char kGivenUp[] = "the write was given up";

size_t bytes_of(const OutboxStep& step) {
  constexpr size_t kNodeBytes = 72;  // in the list and in the tree
  return sizeof(step) + kNodeBytes + step.change->bytes();
}

}  // namespace

void OutboxEntry::settle_tickets(uint64_t last_number, const WriteTicket::Outcome& how) {
  if (awaited_number <= last_number) awaited_number = 0;
  std::erase_if(tickets, [&](const TicketPointer& ticket) {
    if (ticket->number > last_number) return false;
    ticket->outcome = how;
    ticket->fire();
    return true;
  });
}

void Outbox::count_in(AllOutboxes& all, uint32_t shard) {
  all_ = &all;
  shard_ = shard;
  if (is_filled_) all.filled.add(shard);
}

size_t DisplacedSteps::bytes() const {
  size_t sum = 0;
  for (const Step& step : steps) sum += step.change.bytes();
  return sum;
}

void Outbox::set_filled(bool is_filled) {
  if (std::exchange(is_filled_, is_filled) == is_filled || all_ == nullptr) return;
  is_filled ? all_->filled.add(shard_) : all_->filled.remove(shard_);
}

OutboxEntry* Outbox::look_up(Bytes key) const {
  const auto& index = tables_.read().index;
  const auto found = index.find(key);
  return found == index.end() ? nullptr : &found->second->second;
}

void Outbox::prefetch_tables() const {
  const auto* const tables = reinterpret_cast<const char*>(&tables_.read());
  prefetch(tables);
  prefetch(tables + 64);
}

TicketPointer Outbox::ticket(const Key& key) {
  OutboxEntry& entry = tables_.read().index.at(key.bytes)->second;
  if (!entry.tickets.empty() && entry.tickets.back()->number == entry.number)
    return entry.tickets.back();
  std::erase_if(entry.tickets, [](const TicketPointer& each) { return each.use_count() == 1; });
  TicketPointer ticket = entry.tickets.emplace_back(std::make_shared<WriteTicket>());
  ticket->key = key.bytes;
  ticket->number = entry.number;
  if (entry.answer != OutboxEntry::Answer::kNone) entry.settle_tickets(entry.number, entry.outcome);
  return ticket;
}

const Outbox::Placed* Outbox::find_step(uint64_t order) const {
  const auto found = steps().find(order);
  return found == steps().end() ? nullptr : &found->second;
}

void Outbox::append_step(Bytes key, uint64_t previous, OutboxStep step) {
  Tables& tables = tables_.write();
  const Entries::iterator named = tables.index.at(key);
  OutboxEntry& entry = named->second;
  const Share before = share_of(*named);
  if (step.is_held) note_held(*named);
  remove_steps_after(entry, step.order);
  const bool merges =
      !entry.steps.empty() && entry.steps.back().order == step.order &&
      (entry.steps.size() == 1 || std::prev(entry.steps.end(), 2)->order <= previous);
  entry.step_bytes += bytes_of(step);
  if (merges) {
    entry.step_bytes -= bytes_of(entry.steps.back());
    entry.steps.back() = std::move(step);
  } else {
    remove_steps_after(entry, previous);
    if (step.order > newest_order_.load()) newest_order_.store(step.order);
    const auto at = entry.steps.insert(entry.steps.end(), std::move(step));
    tables.steps.emplace_hint(tables.steps.end(), at->order, Placed{named, at});
  }
  count(before, share_of(*named));
}

void Outbox::set_change(uint64_t order, RowChange change) {
  const auto [named, step] = steps().at(order);
  const Share before = share_of(*named);
  named->second.step_bytes += change.bytes() - step->change->bytes();
  step->change = std::make_shared<const RowChange>(std::move(change));
  count(before, share_of(*named));
}

void Outbox::remove_step(uint64_t order) {
  const auto [named, step] = steps().at(order);
  const Share before = share_of(*named);
  unlink(named->second, step);
  count(before, share_of(*named));
}

void Outbox::hold_step(uint64_t order) {
  const auto [named, step] = steps().at(order);
  const Share before = share_of(*named);
  step->is_held = true;
  note_held(*named);
  count(before, share_of(*named));
}

void Outbox::note_held(Entries::value_type& named) {
  if (std::exchange(named.second.was_held, true)) return;
  tables_.write().held_keys.insert(named.first);
  has_held_keys_.store(true);
}

void Outbox::remove_steps_after(OutboxEntry& entry, uint64_t order) {
  while (!entry.steps.empty() && entry.steps.back().order > order)
    unlink(entry, std::prev(entry.steps.end()));
}

void Outbox::unlink(OutboxEntry& entry, std::list<OutboxStep>::iterator step) {
  entry.step_bytes -= bytes_of(*step);
  tables_.write().steps.erase(step->order);
  entry.steps.erase(step);
}

std::pair<Outbox::Entries::iterator, bool> Outbox::find_or_add(const Key& key) {
  Tables& tables = tables_.write();
  if (const auto found = tables.index.find(key.bytes); found != tables.index.end())
    return {found->second, false};
  expect_entry();
  const auto at = tables.entries.emplace(key.bytes, OutboxEntry{.position = key.position}).first;
  tables.index.emplace(at->first, at);
  return {at, true};
}

Outbox::Share Outbox::share_of(const Entries::value_type& named) {
  const auto& [key, entry] = named;
  const bool is_shared = !entry.steps.empty() && entry.steps.back().change == entry.change;
  const size_t value_bytes = (entry.change && !is_shared ? entry.change->bytes() : 0) +
                             (entry.displaced ? entry.displaced->bytes() : 0);
  return {entry.map,
          1,
          std::ssize(entry.steps),
          static_cast<int64_t>(sizeof(named) + key.size() + value_bytes + entry.step_bytes),
          !entry.set_aside.empty(),
          entry.set_aside.empty() && entry.displaced != nullptr,
          entry.was_held};
}

// Adds before it subtracts, so that no other thread sees totals of 0 while entries exist.
void Outbox::count(const Share& before, const Share& after) {
  bytes_ += static_cast<size_t>(after.bytes - before.bytes);
  if (all_ == nullptr) return;
  const auto add = [&](std::atomic<int64_t> OutboxUsage::*total, int64_t Share::*part) {
    if (before.map == after.map && before.*part == after.*part) return;
    if (after.*part != 0) (all_->loads[after.map].*total).fetch_add(after.*part);
    if (before.*part != 0) (all_->loads[before.map].*total).fetch_sub(before.*part);
  };
  add(&OutboxUsage::keys, &Share::keys);
  add(&OutboxUsage::steps, &Share::steps);
  add(&OutboxUsage::bytes, &Share::bytes);
  add(&OutboxUsage::set_aside, &Share::set_aside);
  add(&OutboxUsage::displaced, &Share::displaced);
  add(&OutboxUsage::held, &Share::held);
}

std::vector<Bytes> Outbox::keys_in_slot(uint32_t slot) const {
  std::vector<Bytes> keys;
  for (const auto& [key, entry] : entries()) {
    if (slot_of(entry.position) == slot) keys.emplace_back(key);
  }
  return keys;
}

void Outbox::erase(Bytes key) {
  if (!is_filled_) return;
  Tables& tables = tables_.write();
  const auto found = tables.index.find(key);
  if (found == tables.index.end()) return;
  const Entries::iterator at = found->second;
  at->second.settle_tickets(UINT64_MAX, {kGivenUp});
  count(share_of(*at), {});
  remove_steps_after(at->second, 0);
  if (at->second.was_held) {
    tables.held_keys.erase(key);
    has_held_keys_.store(!tables.held_keys.empty());
  }
  tables.index.erase(found);
  tables.entries.erase(at);
  if (empty()) set_filled(false);
}

void Outbox::clear() {
  if (!is_filled_) return;
  Tables& tables = tables_.write();
  for (auto& named : tables.entries) {
    named.second.settle_tickets(UINT64_MAX, {kGivenUp});
    count(share_of(named), {});
  }
  tables.held_keys.clear();
  has_held_keys_.store(false);
  tables.index.clear();
  tables.steps.clear();
  tables.entries.clear();
  set_filled(false);
  ASSERT_EQ(bytes_, size_t{0});  // O12: nothing of it is still counted
}

}  // namespace cobnut
