#include "shard/outbox.h"

#include "base/assert.h"

namespace cobnut {
namespace {

constexpr char kGivenUp[] = "the write was given up, and may or may not have happened";

}  // namespace

void OutboxEntry::settle_tickets(uint64_t last_number, const std::string& error) {
  std::erase_if(tickets, [&](const TicketPointer& ticket) {
    if (ticket->number > last_number) return false;
    ticket->error = error;
    ticket->fire();
    return true;
  });
}

TicketPointer Outbox::ticket(const Key& key) {
  OutboxEntry& entry = index_.at(key.bytes)->second;
  if (!entry.tickets.empty() && entry.tickets.back()->number == entry.number)
    return entry.tickets.back();
  std::erase_if(entry.tickets, [](const TicketPointer& each) { return each.use_count() == 1; });
  TicketPointer ticket = entry.tickets.emplace_back(std::make_shared<WriteTicket>());
  ticket->number = entry.number;
  if (entry.answer != OutboxEntry::Answer::kNone) entry.settle_tickets(entry.number, entry.refusal);
  return ticket;
}

std::pair<Outbox::Entries::iterator, bool> Outbox::find_or_add(const Key& key) {
  if (const auto found = index_.find(key.bytes); found != index_.end())
    return {found->second, false};
  expect_entry();
  const auto at = entries_.emplace(key.bytes, OutboxEntry{.position = key.position}).first;
  index_.emplace(at->first, at);
  return {at, true};
}

Outbox::Share Outbox::share_of(const Entries::value_type& named) {
  const auto& [key, entry] = named;
  const size_t value_bytes = entry.change ? entry.change->bytes() : 0;
  return {entry.map, 1, static_cast<int64_t>(sizeof(named) + key.size() + value_bytes),
          !entry.set_aside.empty()};
}

// It adds first, so that no other thread sees an outbox that seems to be empty.
void Outbox::count(const Share& before, const Share& after) {
  bytes_ += static_cast<size_t>(after.bytes - before.bytes);
  const auto add = [this](const Share& share, int64_t sign) {
    if (share.keys == 0) return;
    OutboxLoad& load = (*loads_)[share.map];
    load.keys.fetch_add(sign);
    load.bytes.fetch_add(sign * share.bytes);
    if (share.set_aside != 0) load.set_aside.fetch_add(sign);
  };
  if (loads_ == nullptr) return;
  add(after, 1);
  add(before, -1);
}

std::vector<Bytes> Outbox::keys_in_slot(uint32_t slot) const {
  std::vector<Bytes> keys;
  for (const auto& [key, entry] : entries_) {
    if (slot_of(entry.position) == slot) keys.emplace_back(key);
  }
  return keys;
}

void Outbox::erase(Bytes key) {
  const auto found = index_.find(key);
  if (found == index_.end()) return;
  const Entries::iterator at = found->second;
  at->second.settle_tickets(UINT64_MAX, kGivenUp);
  count(share_of(*at), {});
  index_.erase(found);
  entries_.erase(at);
  if (empty()) may_have_entries_.store(false, std::memory_order_release);
}

void Outbox::clear() {
  for (auto& named : entries_) {
    named.second.settle_tickets(UINT64_MAX, kGivenUp);
    count(share_of(named), {});
  }
  index_.clear();
  entries_.clear();
  may_have_entries_.store(false, std::memory_order_release);
  ASSERT_EQ(bytes_, size_t{0});  // O12: nothing of it is still counted
}

}  // namespace cobnut
