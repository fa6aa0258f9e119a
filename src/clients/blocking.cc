#include "clients/blocking.h"

#include "base/assert.h"
#include "clients/session.h"

namespace cobnut {

void wait_for_event(Context& cx, BlockingState block) {
  if (!cx.client.never_waits) return cx.session->block(std::move(block));
  cx.session->blocked = std::make_unique<BlockingState>(std::move(block));
  cx.session->blocked->timed_out(*cx.session, cx.reply);
}

void BlockedSessions::add(uint64_t client, Session& session, int64_t until_ms) {
  const bool added = sessions_.emplace(client, Entry{&session, until_ms}).second;
  ASSERT(added);
  if (until_ms != INT64_MAX) times_.emplace(until_ms, client);
}

Session* BlockedSessions::find(uint64_t client) const {
  const auto at = sessions_.find(client);
  return at == sessions_.end() ? nullptr : at->second.session;
}

Session* BlockedSessions::take(uint64_t client) {
  const auto at = sessions_.find(client);
  if (at == sessions_.end()) return nullptr;
  Session* session = at->second.session;
  times_.erase({at->second.until_ms, client});
  sessions_.erase(at);
  return session;
}

uint64_t BlockedSessions::due(int64_t now_ms) const {
  return next_ms() <= now_ms ? times_.begin()->second : 0;
}

void BlockedSessions::forget_time(uint64_t client) {
  const auto at = sessions_.find(client);
  if (at != sessions_.end()) times_.erase({at->second.until_ms, client});
}

}  // namespace cobnut
