#include "persist/outbox_data.h"

#include <algorithm>

#include "executor/stores/outbox_records.h"
#include "server_state/stores.h"

namespace cobnut {

OutboxData::OutboxData(Server& server)
    : SideData({.name = "outbox",
                .command = kOutboxCommand,
                .has_keys = true,
                .belongs_to_replica_set = true}),
      server_(server) {}

SideData::Next OutboxData::records(size_t shard, const std::string& from, std::string& to) const {
  const Outbox::Entries& entries = server_.shards[shard]->outbox.entries();
  const size_t full = to.size() + kSliceBytes;
  auto at = entries.lower_bound(from);
  for (; at != entries.end() && to.size() < full; ++at)
    append_outbox_records(to, at->first, at->second);
  return at == entries.end() ? std::nullopt : Next(at->first);
}

Status OutboxData::apply(std::span<const Bytes> argv, Effects* effects) {
  if (apply_outbox_record(server_, argv, effects)) return Ok{};
  return Error{"a record of the outbox is malformed"};
}

void OutboxData::clear(Effects* effects) {
  for (Shard* shard : server_.shards) {
    while (effects != nullptr && !shard->outbox.empty()) {
      const std::string key = shard->outbox.entries().begin()->first;
      remove_outbox_entry(server_, Key(key), effects);
    }
    shard->outbox.clear();
  }
  server_.stores.outbox_clears.fetch_add(1);
}

bool OutboxData::empty() const {
  return std::ranges::all_of(server_.shards,
                             [](const Shard* shard) { return shard->outbox.empty(); });
}

}  // namespace cobnut
