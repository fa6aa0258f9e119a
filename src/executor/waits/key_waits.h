// Clients that wait for keys: BLPOP, BLMOVE, BZPOPMIN, XREAD and the like.
//
// The order of events, for a client that waits for one key:
//   1. take_or_wait() finds nothing in the key.
//   2. wait_for_keys() registers the client at the key, while the shard is held.
//   3. The client's loop hears of it, at the latest before the message of 7: State::kBlocked.
//   4. Somebody writes to the key, on any thread.
//   5. Before that thread unlocks the shard, serve_waiting() of key_serving.h claims the client
//   (B2).
//   6. It takes the element for the client.
//   7. It posts the reply to the client's loop.
//   8. That loop answers the client: BlockedClients::served().
//
// A command that finds nothing in its keys registers at each of them, while it still holds their
// shards. Whoever changes such a key serves the clients that wait for it, in the order in which
// they came, before it unlocks the shard: after each command of a batch, and once at the end of
// EXEC. So nobody else can take what a client waits for.
//
// What BLMOVE takes goes to another key, whose shard must be held too. So a command that may change
// a key also locks the shards to which its waiting clients would move something, and those to which
// the clients who wait there would (missing_shards()). It needs the targets of all these clients,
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

// How a command gets something from one of its keys, `key` counting from 0.
struct KeyTaker {
  Type type;  // its keys must have this type
  // Whether the key has something for a client that waits in this command. Changes nothing.
  bool (*has_some)(Context&, Args, size_t key);
  // Takes it and replies. Also called for a command that need not wait.
  void (*take)(Context&, Args, size_t key);
  // How many of its first keys the command waits for. One more may follow: the target of a move.
  size_t sources = SIZE_MAX;
  // has_some() wants to see the key even if it has gone.
  bool minds_absence = false;
  // has_some() may become true as time passes, so background work asks it too.
  bool is_polled = false;
};

// The request and the identity of a blocked client, so that any thread can serve it. They do not
// change while it waits.
struct KeyWait {
  KeyWait(Context& cx, Args args, const KeyTaker& how, int64_t until);

  const CommandSpec& spec;
  const KeyTaker& taker;
  const OwnedArgs owned_args;
  const Client client;
  const std::shared_ptr<ClientInfo> info;
  HomeLoop* const home;  // nullptr: it has none (tests)
  const size_t sources;  // it waits for its first keys, so many of them
  const int64_t until_ms;
  uint64_t number = 0;   // rises with each wait
  uint64_t block = 0;    // BlockStatus::register_wait()
  uint64_t took_ns = 0;  // until it began to wait
};

// Takes something from the first key that has some, in the order of the request, or waits.
void take_or_wait(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms);
// The client waits for the keys of `args` until a time (monotonic ms). Inside EXEC its time is over
// at once. To be called last. REQUIRES: the command is marked kBlocking.
void wait_for_keys(Context& cx, Args args, const KeyTaker& taker, int64_t until_ms);
// If the command that has just run began to wait for keys, its session is blocked now. Its own
// loop.
void take_up_key_wait(Session& session);

// Shards that are not held, and that may be needed to serve clients after this request. If they are
// locked too, more may be missing. REQUIRES: the request is routable. EXEC has its session.
std::vector<uint32_t> missing_shards(const Request& request, const ShardSet& held);
// The same for work that may change any key of one shard, which is held.
std::vector<uint32_t> missing_shards(const Shard& changed, const ShardSet& held);

// Removes what is still registered of a wait that has ended: a job for each shard, since nobody may
// ever meet these registrations again.
void forget_keys(Server& server, const std::shared_ptr<KeyWait>& wait, Mailbox& mailbox);

}  // namespace cobnut
