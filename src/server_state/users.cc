#include "server_state/users.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "acl/node_user.h"
#include "base/clock.h"
#include "clients/client_line.h"
#include "clients/session.h"
#include "server_state/server.h"
#include "server_state/user_sources.h"

namespace cobnut {
namespace {

constexpr Bytes kTopLevel = "toplevel";

bool may_stay_subscribed(const acl::User& user, Subscriber& subscriber) {
  using enum ChannelKind;
  for (const ChannelKind kind : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : subscriber.names(kind)) {
      const bool allowed = user.any_selector([&](const acl::Selector& rights) {
        return kind == kPattern ? rights.allows_channel_pattern(name) : rights.allows_channel(name);
      });
      if (!allowed) return false;
    }
  }
  return true;
}

}  // namespace

Users::Users(Server& server, const Options& options) : server_(server) {
  denials.set_length_max(static_cast<size_t>(options.acllog_max_len));
  const MutexLock guard(mutex_);
  users_.emplace(acl::kDefaultUser,
                 std::make_shared<const acl::User>(acl::User::initial(options.requirepass)));
  publish_default();
}

// ---- any thread

acl::UserPointer Users::look_up(Bytes name) {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

acl::UserPointer Users::find(Bytes name) {
  const MutexLock guard(mutex_);
  return look_up(name);
}

acl::UserList Users::all() {
  const MutexLock guard(mutex_);
  return users_;
}

acl::UserPointer Users::verify(Bytes name, Bytes password, Bytes caller) {
  const std::string hash = acl::password_hash(password);
  acl::UserPointer user = find(name);
  if (user != nullptr && user->accepts(hash)) return user;
  denials.add(acl::Reason::kAuth, kTopLevel, "AUTH", name, std::string(caller), wall_clock_ms());
  return nullptr;
}

// A user without a password accepts any password, but the proof needs a key that both sides have.
// So the empty password is accepted, and also this member's own masterauth, which lets a running
// failover group get its first password.
std::vector<std::string> Users::keys_for_members(Bytes name, const std::string& own_key) {
  const acl::UserPointer user = find(name);
  if (user == nullptr || !user->is_on()) return {};
  if (user->needs_password()) return user->password_hashes();
  return {acl::password_hash(""), own_key};
}

bool Users::may_run(const acl::User& user, std::initializer_list<Bytes> commands) {
  const auto& known = catalog().commands;
  return std::ranges::all_of(commands, [&](Bytes name) {
    const auto command = known.find(name);
    return command != known.end() && user.any_selector([&](const acl::Selector& rights) {
      return rights.allows_command(command->second.number);
    });
  });
}

const acl::Catalog& Users::catalog() {
  std::call_once(catalog_made_, [this] { catalog_ = catalog_of(command_table()); });
  return catalog_;
}

acl::RuleContext Users::rule_context(const Options& options) {
  return rule_context_of(catalog(), options);
}

acl::UserPointer Users::newest_of(const ClientInfo& client) {
  const std::string name = server_.clients.user_name(client);
  acl::UserPointer user = client.is_killed() ? nullptr : find(name);
  return user != nullptr ? user : std::make_shared<const acl::User>(name, false);
}

void Users::adopt(ClientInfo& peer, Bytes name) {
  const MutexLock guard(mutex_);
  acl::UserPointer user =
      name == acl::kNodeUser ? std::make_shared<const acl::User>(name, false) : look_up(name);
  user == nullptr ? server_.kill(peer) : server_.clients.set_user(peer, std::move(user));
}

// A password is no right, so no client has to look again.
void Users::follow_options(const Options& before, const Options& after) {
  denials.set_length_max(static_cast<size_t>(after.acllog_max_len));
  if (after.requirepass == before.requirepass) return;
  const MutexLock guard(mutex_);
  acl::UserPointer& user = users_.find(acl::kDefaultUser)->second;
  user = std::make_shared<const acl::User>(user->with_password(after.requirepass));
  publish_default();
}

void Users::publish_default() {
  const acl::UserPointer user = look_up(acl::kDefaultUser);
  default_needs_password_.store(user->needs_password());
  default_is_open_.store(user->is_on() && !user->needs_password());
}

// ---- the session's loop

void Users::assign(Session& session, acl::UserPointer user) {
  session.client.needs_acl_check = !session.client.authenticated || !user->may_do_everything();
  server_.clients.set_user(session.info(), std::move(user));
}

bool Users::log_in(Session& session, Bytes name, Bytes password, Bytes command) {
  const std::string hash = acl::password_hash(password);
  MutexLock guard(mutex_);
  if (acl::UserPointer user = look_up(name); user != nullptr && user->accepts(hash)) {
    session.client.authenticated = true;
    assign(session, std::move(user));
    return true;
  }
  guard.unlock();
  denials.add(acl::Reason::kAuth, session.queueing() ? "multi" : kTopLevel, command, name,
              client_line(server_.clients, session.info(), &session, monotonic_clock_ms()),
              wall_clock_ms());
  return false;
}

void Users::log_in_by_certificate(Session& session, std::span<const std::string> names) {
  ASSERT(!names.empty());
  MutexLock guard(mutex_);
  for (const std::string& name : names) {
    if (acl::UserPointer user = look_up(name); user != nullptr && user->is_on()) {
      session.client.authenticated = true;
      return assign(session, std::move(user));
    }
  }
  guard.unlock();
  denials.add(acl::Reason::kCertificate, kTopLevel, "", names[0],
              client_line(server_.clients, session.info(), &session, monotonic_clock_ms()),
              wall_clock_ms());
}

void Users::begin_as_default(Session& session, bool authenticated) {
  session.client.authenticated = authenticated;
  const MutexLock guard(mutex_);
  assign(session, look_up(acl::kDefaultUser));
}

void Users::review(Session& session) {
  ClientInfo& info = session.info();
  const std::string name = server_.clients.user_name(info);
  const MutexLock guard(mutex_);
  info.alerts.fetch_and(static_cast<uint8_t>(~ClientInfo::kRightsChanged));
  acl::UserPointer user = look_up(name);
  Subscriber* const subscriber = server_.channels.find(session);
  if (user == nullptr || (subscriber != nullptr && !may_stay_subscribed(*user, *subscriber)))
    session.close_after_reply();
  assign(session, user != nullptr ? std::move(user) : std::make_shared<acl::User>(name, false));
}

// ---- changes

// The subscribers come second. So a client that subscribes just now is found among them, or finds
// its alert afterwards.
template <typename Predicate>
void Users::tell_clients(uint64_t asking_id, Predicate is_changed) {
  publish_default();
  const acl::UserList* const users = &users_;  // clang sees no mutex held inside a lambda
  std::vector<std::shared_ptr<ClientInfo>> leaving;
  for (const std::shared_ptr<ClientInfo>& client : server_.clients.all()) {
    if (client->peer == ClientInfo::Peer::kMaster) continue;
    const std::string name = server_.clients.user_name(*client);
    if (name == acl::kNodeUser || !is_changed(name)) continue;
    client->alerts.fetch_or(ClientInfo::kRightsChanged);
    if (!users_.contains(name)) leaving.push_back(client);
  }
  server_.channels.each_subscriber([&](Subscriber& subscriber) {
    ClientInfo& client = subscriber.session->info();
    const auto user = users->find(server_.clients.user_name(client));
    if (user != users->end() && is_changed(user->first) &&
        !may_stay_subscribed(*user->second, subscriber))
      leaving.push_back(client.shared_from_this());
  });
  for (const std::shared_ptr<ClientInfo>& client : leaving) {
    if (client->id != asking_id) server_.kill(*client);  // that one gets its reply first
  }
}

Status Users::change(Session& asking, Bytes name, std::span<const Bytes> rules) {
  const acl::RuleContext context = rule_context(server_.options.current());
  MutexLock guard(mutex_);
  RETURN_IF_ERROR(acl::change_user(users_, name, rules, context));
  tell_clients(asking.client.id, [&](Bytes other) { return other == name; });
  guard.unlock();
  if (asking.info().has_new_rights()) review(asking);
  return Ok{};
}

size_t Users::remove(Session& asking, std::span<const Bytes> names) {
  MutexLock guard(mutex_);
  acl::UserList removed;
  for (const Bytes name : names) {
    ASSERT(name != acl::kDefaultUser);
    if (const auto found = users_.find(name); found != users_.end())
      removed.insert(users_.extract(found));
  }
  tell_clients(asking.client.id, [&](Bytes name) { return removed.contains(name); });
  guard.unlock();
  if (asking.info().has_new_rights()) review(asking);
  return removed.size();
}

void Users::put(uint64_t asking_id, const acl::UserList& changes) {
  const MutexLock guard(mutex_);
  for (const auto& [name, user] : changes) {
    users_.erase(name);
    if (user != nullptr) users_.emplace(name, user);
  }
  ASSERT(users_.contains(acl::kDefaultUser));
  tell_clients(asking_id, [&](Bytes name) { return changes.contains(name); });
}

void Users::replace(Session* asking, acl::UserList users) {
  ASSERT(users.contains(acl::kDefaultUser));
  MutexLock guard(mutex_);
  users_.swap(users);
  tell_clients(asking == nullptr ? 0 : asking->client.id, [](Bytes) { return true; });
  guard.unlock();
  if (asking != nullptr) review(*asking);
}

}  // namespace cobnut
