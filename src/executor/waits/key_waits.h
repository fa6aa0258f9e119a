// Clients that wait for keys: BLPOP, BLMOVE, BZPOPMIN, XREAD and the like.
//
// The order of events, for a client that waits for one key:
//   1. take_or_wait() finds nothing in the key.
//   2. wait_for_keys() registers the client at the key, while the shard is held.
//   3. The client's loop sets State::kBlocked, at the latest before the reply of step 7 arrives.
//   4. Some thread writes to the key.
//   5. Before that thread unlocks the shard, serve_waiting() of key_serving.h claims the
//      client (B2).
//   6. That thread takes the element for the client.
//   7. That thread posts the reply to the client's loop.
//   8. The client's loop answers the client in BlockedClients::served().
//
// A command that finds nothing in its keys registers at each of them, while it still holds their
// shards. A thread that changes such a key serves the waiting clients in arrival order, before it
// unlocks the shard. It does so after each command of a batch, and once at the end of EXEC. So no
// other client can take the element first.
//
// BLMOVE moves the element to another key, whose shard must be held too. So a command that may
// change a key also locks the target shards of the clients that wait for it, and in turn those of
// the clients that wait there (missing_shards()). It needs the targets of all these clients,
// because any of them may time out or fail, and leave the element to the next. The cost grows with
// the number of those shards. Clients that wait in other slots cost nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "clients/owned_args.h"
#include "command_api/request.h"
#include "server_state/server.h"
#include "shard/shard_lock.h"

namespace cobnut {

struct HomeLoop;

// The callbacks with which a blocking command takes data from one of its keys. Their parameter
// `key` is the index among the command's keys, counting from 0.
struct KeyTaker {
  Type type;  // the type that the command's keys must have
  // Returns true if the key has data for a client that is blocked in this command. It changes
  // nothing.
  bool (*has_some)(Context&, Args, size_t key);
  // Takes the data from the key, and writes the reply. It is also called if the command need not
  // block.
  void (*take)(Context&, Args, size_t key);
  // Number of leading keys that the command waits for. One more key may follow, as the target of a
  // move.
  size_t sources = SIZE_MAX;
  // True if has_some() must be called even when the key no longer exists.
  bool minds_absence = false;
  // True if has_some() may become true just as time passes, so background work polls it.
  bool is_polled = false;
  // If it is set, has_some() is called only for a list with at least so many elements.
  size_t (*elements_min)(Context&, Args) = nullptr;
};

// The request and the identity of a blocked client, so that any thread can serve it. They do not
// change while it waits.
struct KeyWait {
  KeyWait(Context& cx, Args args, const KeyTaker& how, int64_t until);
  ~KeyWait();
  WaitTable::Place place_at(size_t key) const { return {number, key, elements_min}; }

  const CommandSpec& spec;
  const KeyTaker& taker;
  const OwnedArgs owned_args;
  const Client client;
  const std::shared_ptr<ClientInfo> info;
  HomeLoop* const home;  // the client's loop; nullptr only in tests
  const size_t sources;  // number of leading keys that the client waits for
  const int64_t until_ms;
  const size_t elements_min;  // the result of KeyTaker::elements_min, or 0
  uint64_t number = 0;        // sequence number, which rises with each wait
  uint64_t block = 0;         // the result of BlockStatus::register_wait()
  uint64_t took_ns = 0;       // execution time of the command before it blocked
};

// Takes data from the first key that has some, in argument order. Blocks the client if none has.
void take_or_wait(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms);
// Blocks the client on the keys of `args` until the monotonic time `until_ms`. Inside EXEC it times
// out at once. It must be the last thing that the command does.
// REQUIRES: the command is marked kBlocking.
void wait_for_keys(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms);
// Marks the session as blocked if the command that has just run began to wait for keys. Only the
// session's own loop may call it.
void take_up_key_wait(Session& session);

// Returns the shards that are not held, but may be needed to serve blocked clients after this
// request. After locking them, call it again, because more may be missing.
// REQUIRES: the request is routable(). For EXEC, request.session is set.
std::vector<uint32_t> missing_shards(const Request& request, const ShardSet& held);
// Returns the missing shards for work that may change any key of the held shard `changed`.
std::vector<uint32_t> missing_shards(const Shard& changed, const ShardSet& held);

// Removes the remaining registrations of a wait that has ended. It queues a job at each shard,
// because nothing else may ever visit these keys again.
void forget_keys(Server& server, const std::shared_ptr<KeyWait>& wait, Mailbox& mailbox);

}  // namespace cobnut
