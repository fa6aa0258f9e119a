#include "executor/redirects.h"

#include "clients/transaction.h"

namespace cobnut {

std::string redirect(Way way, const Question& q) {
  const ReplicationState& state = q.server.replication;
  if (way == Way::kScript || !state.is_replica.load()) return {};
  const uint32_t for_master = q.client.reads_replica ? kWrite : kWrite | kReadonly;
  if (((q.flags() | queued_flags(q.request)) & for_master) == 0) return {};
  const ReplicationFacts facts = state.replication->facts();
  return "REDIRECT " + facts.master_host + ":" + std::to_string(facts.master_port);
}

bool is_redirect(Bytes error) { return error.starts_with("REDIRECT "); }

}  // namespace cobnut
