// What a command of sentinel-port is, and what its function gets. These commands are apart from the
// server's table, so that nothing on this port can reach a key. Owner: the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>

#include "base/bytes.h"
#include "resp/reply.h"
#include "sentinel/settings.h"
#include "sentinel/standing.h"
#include "server_state/failover_group.h"

namespace cobnut::sentinel {

// All that a command can learn of the member, or ask of it.
class Member {
 public:
  // These three results stay valid and unchanged while a command runs.
  virtual const GroupView& view() const = 0;
  virtual const Standing& standing() const = 0;
  virtual const Settings& settings() const = 0;

  virtual size_t connected_clients() const = 0;
  virtual int64_t uptime_seconds() const = 0;
  // Whether the member's own port would accept this login.
  virtual bool accepts_own_user(Bytes name, Bytes password) = 0;
  // Whether a client of the member's own port may run FAILOVER without a password.
  virtual bool is_failover_open() = 0;
  // Asks the bus for a handover. Session::end_handover() of this client gets the answer later.
  // False: an earlier request still waits for its answer.
  virtual bool begin_handover(uint64_t client_id) = 0;

 protected:
  ~Member() = default;
};

struct Client {
  using Names = std::set<std::string, std::less<>>;

  uint64_t id = 0;
  bool has_tls = false;
  int resp = 2;
  bool is_logged_in = false;  // It has sent the password, or has connected while there was none.
  bool is_own_user = false;   // Its last login was as a user of the member, which may only ask.
  std::string password_hash;  // the hash of the password of its last login, or empty
  std::string name;
  Names channels, patterns;
  bool has_pinged = false;
  bool awaits_handover = false;
  bool is_closing = false;  // It runs nothing more, and is closed when it has its replies.

  size_t subscriptions() const { return channels.size() + patterns.size(); }
  // In RESP2 a subscriber may run only a few commands.
  bool is_in_subscriber_mode() const { return resp == 2 && subscriptions() > 0; }
};

struct Call {
  Member& member;
  Client& client;
  Reply& reply;
  std::span<const Bytes> args;

  bool needs_login() const {
    return !client.is_logged_in && member.settings().user.needs_password();
  }
};

struct Command {
  Bytes name;                    // in lower case; "sentinel|masters" for a subcommand
  int arity = 0;                 // the number of words, with the name; -N means at least N
  void (*run)(Call&) = nullptr;  // nullptr: the command needs a subcommand
  Bytes summary;
  Bytes arguments;  // for HELP
  std::span<const Command> (*subcommands)() = nullptr;
  bool runs_before_login = false;
  bool runs_for_subscribers = false;
};

// Bytes of a client's argument that an error repeats, as an int for "%.*s".
inline int shown_size(Bytes arg) {
  constexpr size_t kShownMax = 128;
  return static_cast<int>(arg.size() < kShownMax ? arg.size() : kShownMax);
}

// Outside of a working group it closes the connection without a reply, and returns true. Libraries
// then ask the next Sentinel. Several of them give up after nil or an error.
bool turn_away_if_outside(Call& call);

// Replies to the subcommand HELP. It lists the subcommands that have a summary.
void reply_help(Call& call, std::span<const Command> subcommands);

}  // namespace cobnut::sentinel
