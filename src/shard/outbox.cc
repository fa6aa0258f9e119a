#include "shard/outbox.h"

#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"

namespace cobnut {
namespace {

constexpr char kGivenUp[] = "the write was given up";

}  // namespace

void OutboxEntry::settle_tickets(uint64_t last_number, const std::string& error, bool is_refused) {
  for (uint64_t* each : {&through.awaited_number, &through.built_number, &through.delete_number}) {
    if (*each <= last_number) *each = 0;
  }
  if (error.empty()) through.is_in_doubt = false;
  std::erase_if(tickets, [&](const TicketPointer& ticket) {
    if (ticket->number > last_number) return false;
    ticket->error = error;
    ticket->is_refused = is_refused;
    ticket->fire();
    return true;
  });
}

bool OutboxEntry::give_up(uint64_t last_number, const std::string& cause) {
  if (through.built_number > last_number) last_number = number;
  settle_tickets(last_number, cause, !through.is_in_doubt);
  if (last_number == number) return true;
  through.is_in_doubt = false;  // the later changes were never sent
  return false;
}

std::pair<uint64_t, std::shared_ptr<const RowChange>> OutboxEntry::next_write() const {
  if (through.delete_number == 0 || through.delete_number == number) return {number, change};
  return {through.delete_number,
          std::make_shared<const RowChange>(RowChange{RowChange::Kind::kDelete})};
}

void Outbox::count_in(AllOutboxes& all, uint32_t shard) {
  all_ = &all;
  shard_ = shard;
  if (is_filled_) all.filled.add(shard);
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
  if (entry.answer != OutboxEntry::Answer::kNone)
    entry.settle_tickets(entry.number, entry.refusal,
                         !entry.refusal.empty() && !entry.through.is_in_doubt);
  return ticket;
}

void Outbox::note_doubt(Bytes key) {
  if (OutboxEntry* const entry = look_up(key)) entry->through.is_in_doubt = true;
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
  const size_t value_bytes = entry.change ? entry.change->bytes() : 0;
  return {entry.map, 1, static_cast<int64_t>(sizeof(named) + key.size() + value_bytes),
          !entry.set_aside.empty()};
}

// Adds before it subtracts, so that no other thread sees totals of 0 while entries exist.
void Outbox::count(const Share& before, const Share& after) {
  bytes_ += static_cast<size_t>(after.bytes - before.bytes);
  const auto add = [this](const Share& share, int64_t sign) {
    if (share.keys == 0) return;
    OutboxUsage& load = all_->loads[share.map];
    load.keys.fetch_add(sign);
    load.bytes.fetch_add(sign * share.bytes);
    if (share.set_aside != 0) load.set_aside.fetch_add(sign);
  };
  if (all_ == nullptr) return;
  add(after, 1);
  add(before, -1);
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
  at->second.settle_tickets(UINT64_MAX, kGivenUp);
  count(share_of(*at), {});
  tables.index.erase(found);
  tables.entries.erase(at);
  if (empty()) set_filled(false);
}

void Outbox::clear() {
  if (!is_filled_) return;
  Tables& tables = tables_.write();
  for (auto& named : tables.entries) {
    named.second.settle_tickets(UINT64_MAX, kGivenUp);
    count(share_of(named), {});
  }
  tables.index.clear();
  tables.entries.clear();
  set_filled(false);
  ASSERT_EQ(bytes_, size_t{0});  // O12: nothing of it is still counted
}

}  // namespace cobnut
