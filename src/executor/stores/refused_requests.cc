#include "executor/stores/refused_requests.h"

#include <memory>
#include <string>

namespace cobnut {

void doom_refused_request(Server& server, Effects& effects) {
  const StoreRequest& request = effects.store_request;
  if (request.refusal.empty() || request.first_number == 0) return;
  const Bytes without_code = Bytes(request.refusal).substr(request.refusal.find(' ') + 1);
  const auto cause = std::make_shared<const std::string>("a command of this request was refused (" +
                                                         std::string(without_code) + ")");
  for (const Key& key : effects.outbox_puts()) {
    const Outbox& outbox = server.shards.of(key.position).outbox;
    const OutboxEntry* const entry = outbox.find(key.bytes);
    if (entry == nullptr || !entry->is_through || !server.stores.of(entry->map)->source.is_sql())
      continue;
    for (const OutboxStep& step : entry->steps) {
      if (step.number >= request.first_number) outbox.find_step(step.order)->step->refusal = cause;
    }
  }
}

}  // namespace cobnut
