// Which host of an address is the primary. All loaders, writers and streams of the program share
// this view, so no load reads from a host that a writer has left (Q5). Any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "store_program/driver.h"

namespace cobnut::store_program {

// Each role serves all maps that an earlier one serves.
enum class HostRole : uint8_t { kStandby, kReadOnly, kWritable };
HostRole least_role_for(const Settings& settings);  // among several hosts

// Where a session has connected, and what it found there.
struct Endpoint {
  bool is_chosen = false;  // Hosts::choose() has picked it, and not DNS, a proxy or libpq
  size_t host = 0;         // its index in the address
  HostRole role = HostRole::kStandby;
  std::string server;  // tells apart the servers behind one name
  int64_t opened_at_us = 0;
  bool has_chosen_role = false;     // libpq has looked for the least role of the map that connected
  bool has_read_only_user = false;  // the user's own setting makes it read-only, not the server's
  // It is MySQL's only host, and the address does not allow a replica.
  bool stands_for_primary = false;

  bool is_chosen_primary() const { return is_chosen && role == HostRole::kWritable; }
  // Whether each load of a map with these settings asks if the host accepts writes.
  bool must_accept_writes(const Settings& settings) const {
    return is_chosen_primary() || (stands_for_primary && settings.follows);
  }
};

class Hosts {
 public:
  // Connects to a host with at least this role, and fills in the endpoint. It tries all hosts in
  // turn, from `first` modulo their number.
  using Connect = std::function<MaybeFailure(size_t first, HostRole least)>;
  using Probe = void (*)(const Settings&);  // opens a connection, and closes it

  static Hosts& of(const Settings& settings);  // lasts as long as the program

  // For an address with several hosts. If a map that only reads has to do without the primary, a
  // thread runs `probe` once a second until there is one again.
  MaybeFailure choose(const Settings& settings, size_t hosts, Endpoint& endpoint,
                      const Connect& connect, Probe probe);
  size_t first() const;  // the host to try first

  // Whether a map with these settings may still use the session.
  bool suits(const Settings& settings, const Endpoint& endpoint) const;
  // Tells what a session has just seen. After a failure that session must end.
  MaybeFailure check(const Settings& settings, const Endpoint& endpoint, bool is_read_only);

  // One name may lead to another server after a switchover. Loads then follow the newest writer.
  void note_writer(const Endpoint& endpoint);
  bool is_left_by_writer(const Endpoint& endpoint) const;

  // A session has run into its deadline. The idle ones on its host would each do the same.
  void note_silence(const Endpoint& endpoint);
  bool has_been_silent(const Endpoint& endpoint) const;  // since that session was opened

 private:
  enum class Primary : uint8_t { kNeverMet, kKnown, kLost };

  MaybeFailure find_stand_in(const Settings& settings, size_t hosts, const Endpoint& endpoint,
                             const Connect& connect);
  std::optional<size_t> newest_of(const Settings& settings,
                                  const std::vector<size_t>& candidates) const;
  void note_stand_in(const Endpoint& endpoint, int64_t seen_at_us);
  Failure drop_stand_in(const std::string& cause);
  bool has_stand_in() const;
  bool may_be_primary(const Endpoint& endpoint) const;

  void note_primary(const Endpoint& endpoint);
  void note_loss(size_t host, int64_t seen_at_us);
  void begin_search(Settings settings, Probe probe);
  bool goes_on_searching();

  mutable Mutex mutex_;
  Primary primary_ GUARDED_BY(mutex_) = Primary::kNeverMet;
  size_t host_ GUARDED_BY(mutex_) = 0;  // the current or last primary
  int64_t found_at_us_ GUARDED_BY(mutex_) = 0;
  // The read-only host that followed maps may use, since all hosts answer and none accepts writes.
  std::optional<size_t> stand_in_ GUARDED_BY(mutex_);
  int64_t stand_in_dropped_at_us_ GUARDED_BY(mutex_) = 0;
  bool user_can_write_ GUARDED_BY(mutex_) = false;  // as far as the last primary has shown
  bool is_searching_ GUARDED_BY(mutex_) = false;
  std::string writer_server_ GUARDED_BY(mutex_);
  int64_t writer_moved_at_us_ GUARDED_BY(mutex_) = 0;
  std::map<size_t, int64_t> silent_at_us_ GUARDED_BY(mutex_);  // by host
};

}  // namespace cobnut::store_program
