// Lets the write-throughs of a pipeline share a batch. When one has run, the writes after it in its
// client's input run too, as long as each can do so at once. The first that cannot stays in the
// input. So a connection still has at most one command that has yet to run (I6).
//
// Each of them keeps its own entry, ticket and timeout, and the replies leave in order. The writer
// keeps that order at the database (store/change_queue.h).
#include <utility>

#include "base/clock.h"
#include "command_api/key_access.h"
#include "command_api/table.h"
#include "executor/deferred/deferred_command.h"
#include "executor/session_steps.h"
#include "server_state/stores.h"
#include "shard/ordered_lock.h"

namespace cobnut {
namespace {

constexpr size_t kPipelinedWritesMax = 256;
constexpr size_t kPipelinedBytesMax = 1 << 20;  // total size of the requests and their replies

bool is_write_of_one_key(const CommandSpec* spec, std::span<const Bytes> argv) {
  constexpr uint64_t kRunsApart = kSolo | kAtHome | kBlocking | kMayYield | kUsesOtherKeys;
  return routable(spec, argv) && spec->route == Route::kKeys &&
         (spec->flags & (kWrite | kRunsApart)) == kWrite && speaks_for_client(*spec) &&
         spec->key_uses.empty() && key_range(*spec, argv).count == 1;
}

// In any other state, the executor has more to check before a request runs.
bool is_in_usual_state(const Session& session, const Server& server) {
  return !session.closing && !session.has_modes && session.client.authenticated &&
         !session.input.has_big_args() && session.info().alerts.load() == 0 &&
         !server.pauses.refuse_requests();
}

// Only SQL applies a batch in order, and as a whole. A slow database gets few writes at a time, so
// that the first does not time out because of the later ones.
bool takes_further_write(const Server& server, const Store& store) {
  constexpr int64_t kShareOfTimeout = 4;
  const int64_t keys = server.stores.outbox_of(server.maps.in_force().find(store.name)).keys.load();
  return store.source.is_sql() && store.source.write == StoreWrite::kThrough &&
         (keys + 1) * store.progress.write_us.load() <=
             store.tuning.timeout_ms.load() * 1000 / kShareOfTimeout;
}

}  // namespace

void DeferredCommand::run_following_writes() {
  Input& input = session_.input;
  if (input.unread().empty() || !is_write_of_one_key(spec_, owned_args_.args().argv())) return;
  if (request_wait_.has_followed || request_wait_.runs_until_ms != 0) return;  // it may run again
  TicketPointer after = request_wait_.tickets.back();
  DeferredCommand* last = this;
  RequestParser parser;
  for (size_t writes = 1, bytes = 0; writes < kPipelinedWritesMax && bytes < kPipelinedBytesMax;
       writes++) {
    const Bytes text = input.unread().substr(0, RequestParser::kResumeBytes);
    if (text.empty() || !is_in_usual_state(session_, home_.server) ||
        parser.next(text, {}, home_.arena) != RequestParser::Outcome::kRequest ||
        parser.argv().empty())
      return;
    last->next_ = try_following_write(parser.argv(), after);
    if (last->next_ == nullptr) return;
    last = last->next_;
    input.consume(parser.consumed());
    session_.parser.reset();
    home_.sessions.touch(session_);
    note_command(session_, last->spec_);
    bytes += parser.consumed() + last->output_.bytes();
    if (!last->request_wait_.tickets.empty()) after = last->request_wait_.tickets.back();
  }
}

// Returns nullptr if the write has not run.
DeferredCommand* DeferredCommand::try_following_write(std::span<const Bytes> argv,
                                                      const TicketPointer& after) {
  Server& server = home_.server;
  Request write{&session_, command_table().resolve(argv), Args(argv)};
  if (!is_write_of_one_key(write.spec, argv)) return nullptr;
  const size_t key_at = key_range(*write.spec, argv).first;
  const Key key(argv[key_at]);
  write.args.set_keys(&key.position, 1, key_at, 1);
  Shard& shard = server.shards.of(key.position);
  ShardLock* const locks[] = {&shard.lock};
  SpinBackoff backoff;
  if (lock_in_order(locks, LockMode::kExclusive, home_.mailbox, backoff, false) !=
      LockResult::kLocked)
    return nullptr;
  const Store* const store = server.maps.store_of_key(session_.client.db, key.bytes);
  DeferredCommand* following = nullptr;
  // An invalidation may have been posted before the shard was locked, and the reply would pass it.
  if (session_.info().alerts.load() == 0 && store != nullptr &&
      store == server.maps.store_of_key(0, after->key) && takes_further_write(server, *store) &&
      shard.outbox.find(key.bytes) == nullptr &&
      !pause_reason(DispatchStage::kSlice, write, server, monotonic_clock_ms())) {
    following = new DeferredCommand(owner_, write, {});
    following->request_wait_.after = after;
    following->map_name_ = store->name;
    if (!following->run_at_once(shard)) {
      owner_.all_.erase(following->place_);
      delete std::exchange(following, nullptr);
    }
  }
  shard.lock.unlock(home_.mailbox);
  return following;
}

bool DeferredCommand::run_at_once(Shard& shard) {
  Shard* const held[] = {&shard};
  if (!missing(home_.server, held).empty()) return false;
  std::vector<Message*> undelivered;
  reply_into(&undelivered);
  CommandLocks shards(home_.server);
  shards.begin(held);
  run(home_.server, session_.client, shards);
  reply_into(nullptr);
  return !must_wait_;
}

// Its timeout begins when the write before it has its reply, as if it had run only then. Nobody
// waits for a store that is known to be away.
void DeferredCommand::restart_timeout() {
  const StorePointer store = home_.server.stores.find(map_name_);
  if (store == nullptr || !store->write_outage().empty()) return;
  request_wait_.tickets_until_ms = monotonic_clock_ms() + store->tuning.timeout_ms.load();
  if (!request_wait_.after->has_fired()) store->wake();  // the writer may have held it back
}

}  // namespace cobnut
