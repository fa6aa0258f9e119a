// The ACL users of the server, and the user of each client.
//
// Each client keeps a pointer to its user, so a command takes no lock for its check. A change makes
// a new User, and then alerts the clients of that name (ClientInfo::kRightsChanged), all under one
// mutex. A login takes that mutex too, so it cannot miss a change. The change holds all shards, so
// no command with keys runs with the old rights after it (I35).
#pragma once

#include <atomic>
#include <initializer_list>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "acl/denial_log.h"
#include "acl/user_list.h"
#include "base/mutex.h"
#include "config/options.h"

namespace cobnut {

class Session;
struct ClientInfo;
struct Server;

class Users {
 public:
  // There is only `default`, with the password requirepass.
  Users(Server& server, const Options& options);

  // -- any thread, also one that is no loop
  bool default_needs_password() const { return default_needs_password_.load(); }
  // Whether a client is `default` without AUTH: that user is on, and needs no password.
  bool default_is_open() const { return default_is_open_.load(); }
  acl::UserPointer find(Bytes name);  // nullptr: there is none
  acl::UserList all();
  // Authenticates a caller that is no client. nullptr: the name or the password is wrong, or the
  // user is off. ACL LOG then has an entry, with `caller` in place of a client.
  acl::UserPointer verify(Bytes name, Bytes password, Bytes caller);
  // Returns the keys by which a member of a failover group may prove the password of this user.
  // `own_key` is the one of this member's login. It is empty if the user cannot log in.
  std::vector<std::string> keys_for_members(Bytes name, const std::string& own_key);
  // Whether the user may run each of these commands, keys and channels aside. They have their full
  // names in lower case, whatever rename-command says: "info", "client|list".
  bool may_run(const acl::User& user, std::initializer_list<Bytes> commands);
  acl::RuleContext rule_context(const Options& options);
  // The client's user, with all changes. A user that was deleted may do nothing.
  acl::UserPointer newest_of(const ClientInfo& client);
  // Lists the connection to a replica under the user that has opened it. If that user was deleted,
  // the connection is killed.
  void adopt(ClientInfo& peer, Bytes name);
  // CONFIG SET: requirepass and acllog-max-len.
  void follow_options(const Options& before, const Options& after);

  // -- the session's loop
  // False: the client keeps its user, and ACL LOG has an entry for `command`.
  bool log_in(Session& session, Bytes name, Bytes password, Bytes command);
  // tls-auth-clients-user: the client becomes the first of these users that is on. If there is
  // none, it stays what it was, and ACL LOG has an entry. REQUIRES: there is a name.
  void log_in_by_certificate(Session& session, std::span<const std::string> names);
  // Call it for a new client, and for RESET. REQUIRES: Clients lists the client.
  void begin_as_default(Session& session, bool authenticated);
  // After kRightsChanged. The session closes if it has subscribed to what it may no longer use.
  void review(Session& session);

  // -- changes. `asking` is the session that makes them, on its loop. REQUIRES: all shards are
  // held, unless no command with keys can run.
  Status change(Session& asking, Bytes name, std::span<const Bytes> rules);
  size_t remove(Session& asking, std::span<const Bytes> names);  // Returns how many existed.
  void replace(Session* asking, acl::UserList users);            // nullptr: at the start
  // Adds or replaces these users, and removes those that are nullptr. The client `asking_id` is not
  // killed. Its session must call review() after its reply.
  void put(uint64_t asking_id, const acl::UserList& changes);

  acl::DenialLog denials;

 private:
  acl::UserPointer look_up(Bytes name) NEEDS(mutex_);
  void assign(Session& session, acl::UserPointer user) NEEDS(mutex_);
  void publish_default() NEEDS(mutex_);
  // Alerts the clients of the users that `is_changed` names, and kills those who have to go.
  template <typename Predicate>
  void tell_clients(uint64_t asking_id, Predicate is_changed) NEEDS(mutex_);
  const acl::Catalog& catalog();

  Server& server_;
  std::atomic<bool> default_needs_password_{false}, default_is_open_{true};
  // The catalog is built on first use, because the command table is built after the server.
  std::once_flag catalog_made_;
  acl::Catalog catalog_;
  Mutex mutex_;  // it is taken before those of Channels and Clients
  acl::UserList users_ GUARDED_BY(mutex_);
};

}  // namespace cobnut
