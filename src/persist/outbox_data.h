// The outboxes of all shards as side data (rule O6 of store/README.md).
// executor/stores/outbox_records.h has the records.
#pragma once

#include "server_state/side_data.h"

namespace cobnut {

struct Server;

class OutboxData final : public SideData {
 public:
  explicit OutboxData(Server& server);

  Next records(size_t shard, const std::string& from, std::string& to) const override;
  Status apply(std::span<const Bytes> argv, Effects* effects) override;
  void clear(Effects* effects) override;
  bool empty() const override;

 private:
  Server& server_;
};

}  // namespace cobnut
