#include "cluster/runtime/login_guard.h"

#include <algorithm>
#include <utility>

#include "acl/node_user.h"
#include "base/clock.h"
#include "base/format.h"
#include "base/log.h"
#include "base/random.h"
#include "base/text.h"
#include "server_state/cluster.h"
#include "server_state/cluster_secret.h"
#include "server_state/cluster_state.h"
#include "server_state/failover_group.h"
#include "server_state/users.h"

namespace cobnut::cluster {
namespace {

constexpr int64_t kLoginWarningPeriodMs = 60'000;
constexpr size_t kWarningsMax = 16;  // different ones in a period, for each direction
constexpr size_t kShownBytesMax = 80;
constexpr size_t kStrictNodesMax = 4096;
static_assert(kLoginTextBytesMax > acl::kNameBytesMax);

constexpr Bytes kNoSharedSecret =
    "the two nodes share no secret. Compare their cluster-secret-file";

std::string peer_entry_of(const std::string& host, uint16_t bus_port) {
  return formatted("{}:{}", host, bus_port);
}

std::string as_user(const LoginHello& hello) {
  if (hello.user.empty() || hello.uses_secret) return {};
  return " as user " + printable(hello.user, kShownBytesMax);
}

bool may_warn(std::map<std::string, int64_t>& recent, const std::string& what, int64_t now_ms) {
  std::erase_if(recent, [&](const auto& each) { return each.second <= now_ms; });
  return recent.size() < kWarningsMax &&
         recent.emplace(what, now_ms + kLoginWarningPeriodMs).second;
}

// What each side logs about a fault. A text is empty if that side never has the fault.
struct FaultTexts {
  Bytes for_caller, for_callee;
};

FaultTexts texts_of(LoginFault fault) {
  switch (fault) {
    case LoginFault::kNone:
      return {};
    case LoginFault::kWrongPassword:
      return {
          "the password is wrong, or the user is unknown or off there. Check masteruser and "
          "masterauth, which defaults to requirepass",
          "the password is wrong, or the user is unknown or off. A member logs in with its "
          "masteruser and masterauth, which defaults to requirepass"};
    case LoginFault::kNoPermission:
      return {"the user may not run PSYNC there. Give it the permissions of a replica",
              "the user may not run PSYNC. Give it the permissions of a replica"};
    case LoginFault::kProtected:
      return {"that member is in protected mode. Give all members the same requirepass",
              "protected mode admits only loopback, because the default user has no password. Give "
              "all members the same requirepass, or set protected-mode no on a trusted network"};
    case LoginFault::kWrongMember:
      return {"another member of the group answers at that address. Check failover-peers and DNS",
              "it has dialed the address of another member. Check failover-peers and DNS"};
    case LoginFault::kNotALogin:
      return {"the answer is not that of a member of a failover group. Check failover-peers",
              "it has sent no login. It is not a member of a failover group, or its tls-cluster "
              "differs"};
    case LoginFault::kUnproven:
      return {
          "the server at that address does not know the password or the secret, so it is not a "
          "member"};
    case LoginFault::kWrongSecret:
      return {kNoSharedSecret, kNoSharedSecret};
    case LoginFault::kNeedsSecret:
      return {"that node requires the secret. Set cluster-secret-file here",
              "it has no cluster-secret-file. Give it one, or set cluster-require-secret no here "
              "until all nodes have it"};
    case LoginFault::kLacksSecret:
      return {kPeerLacksSecret};
  }
  return {};
}

}  // namespace

ClusterSecret& LoginGuard::secret() const { return *cluster_.cluster->secret(); }

// ACL DELUSER closes the links of that user, as it closes its clients.
const char* LoginGuard::reason_to_close(const BusLogin* login, bool is_outgoing) {
  if (login != nullptr && login->hello().uses_secret) return nullptr;
  if (secret().is_required()) return "it was opened without the secret";
  const bool has_user =
      login == nullptr || is_outgoing || users_.find(login->hello().user) != nullptr;
  return has_user ? nullptr : "its user was deleted";
}

// ---- the caller

// Returns whether this member has no password to log in with, although it requires one from others.
// It would refuse its own login, so it must not trust a callee without a password either.
bool LoginGuard::lacks_password() const {
  return rules_.password_hash == acl::password_hash("") && !users_.default_is_open();
}

// A node of a cluster names no user, so that it cannot pass for a member of a group.
std::unique_ptr<BusLogin> LoginGuard::call(const std::string& host, uint16_t bus_port) {
  std::string entry = peer_entry_of(host, bus_port), key;
  if (!is_group() && !secret().is_required() && !strict_nodes_.contains(entry)) return nullptr;
  if (takes_passwords()) key = lacks_password() ? random_hex(64) : rules_.password_hash;
  return std::make_unique<BusLogin>(
      LoginHello{.user = rules_.user, .entry = std::move(entry), .address = {}}, std::move(key),
      secret_keys());
}

void LoginGuard::note_unanswered(const std::string& host, uint16_t bus_port, bool had_login) {
  if (had_login) {
    strict_nodes_.erase(peer_entry_of(host, bus_port));
  } else if (!secret_keys().empty()) {
    if (strict_nodes_.size() == kStrictNodesMax) strict_nodes_.clear();
    strict_nodes_.insert(peer_entry_of(host, bus_port));
  }
}

Bytes LoginGuard::explain_call(const BusLogin& login) const {
  if (login.fault() == LoginFault::kWrongPassword && lacks_password())
    return "this member has no password to log in with. Set masterauth, and perhaps masteruser";
  return texts_of(login.fault()).for_caller;
}

std::string LoginGuard::refusal_of(const BusLogin& login, Bytes why) const {
  switch (login.fault()) {
    case LoginFault::kNone:
      if (!why.starts_with("TLS")) return {};
      return printable(why) + ". Check the certificates, and tls-cluster";
    case LoginFault::kWrongMember:
    case LoginFault::kNotALogin:
    case LoginFault::kUnproven:
      return {};
    default:
      return std::string(explain_call(login));
  }
}

void LoginGuard::report_call(const BusLogin& login, Bytes why, int64_t now_ms) {
  if (login.fault() != LoginFault::kNone) secret().logins_failed++;
  std::string text(explain_call(login));
  if (text.empty()) {
    text = std::string(why) + ". If that server runs, check that it has " +
           (is_group() ? "failover-peers" : "a cluster-secret-file") + " and the same tls-cluster";
  }
  const LoginHello& hello = login.hello();
  if (!may_warn(calls_, hello.entry + " " + text, now_ms)) return;
  // A node that stops closes the link without a fault.
  const bool warns = login.fault() != LoginFault::kNone || why.starts_with("TLS");
  log::at_level(warns ? log::Level::kWarning : log::Level::kNotice,
                is_group() ? "failover" : "cluster", "cannot log in to the bus at {}{}: {}",
                hello.entry, as_user(hello), text);
}

// ---- the callee

std::unique_ptr<BusLogin> LoginGuard::answer() {
  const bool is_optional = !is_group() && !secret().is_required();
  if (is_optional && secret_keys().empty()) return nullptr;
  Judge& judge = *this;
  return std::make_unique<BusLogin>(judge, is_optional);
}

std::vector<std::string> LoginGuard::secret_keys() { return secret().keys(); }

bool LoginGuard::takes_passwords() { return is_group() && !secret().is_required(); }

bool LoginGuard::is_protected(bool is_loopback) {
  return !is_loopback && rules_.is_protected && !users_.default_needs_password();
}

std::vector<std::string> LoginGuard::keys_of(Bytes user) {
  return users_.keys_for_members(user, rules_.password_hash);
}

// A process at a dead member's address could relay calls to a living member, and so pass for the
// dead one. Then the dialed address differs from this socket's. Address translation has that effect
// too, so the login is refused only if the caller has dialed another member's entry in
// failover-peers.
LoginFault LoginGuard::admit(const LoginHello& hello, Bytes own_address) {
  if (hello.user.empty() == is_group()) return LoginFault::kWrongMember;
  if (!hello.uses_secret) {
    const acl::UserPointer user = users_.find(hello.user);
    if (user == nullptr || !users_.may_run(*user, {"psync"})) return LoginFault::kNoPermission;
  }
  if (hello.address != own_address && is_entry_of_another(hello.entry))
    return LoginFault::kWrongMember;
  return LoginFault::kNone;
}

// Returns false while this member does not know its own entry.
bool LoginGuard::is_entry_of_another(Bytes entry) const {
  if (cluster_.group == nullptr) return false;
  const FailoverGroup::View view = cluster_.group->view();
  const std::vector<Seed>& peers = rules_.peers;
  if (view->myself() == nullptr ||
      !std::ranges::equal(view->peers, peers, {}, &PeerView::host, &Seed::host))
    return false;
  for (size_t i = 0; i < peers.size(); i++) {
    if (peer_entry_of(peers[i].host, peers[i].bus_port) == entry) return !view->peers[i].is_myself;
  }
  return false;
}

void LoginGuard::report_answer(const BusLogin& login, Bytes why, int64_t now_ms) {
  const LoginFault fault = login.fault();
  const std::string &address = login.ends().address, &user = login.hello().user;
  if (fault != LoginFault::kNone) secret().logins_refused++;
  if (fault == LoginFault::kWrongPassword || fault == LoginFault::kNoPermission ||
      fault == LoginFault::kWrongSecret) {
    const bool is_auth = fault != LoginFault::kNoPermission;
    users_.denials.add(is_auth ? acl::Reason::kAuth : acl::Reason::kCommand, "toplevel",
                       is_auth ? "AUTH" : "psync",
                       login.hello().uses_secret ? acl::kNodeUser : Bytes(user),
                       "bus addr=" + address, wall_clock_ms());
  }
  const std::string ip = address.substr(0, address.rfind(':'));
  std::string text(fault == LoginFault::kNone ? why : texts_of(fault).for_callee);
  if (fault == LoginFault::kNotALogin && !is_group() && secret().is_required())
    text =
        "it has sent no login, and cluster-require-secret is yes. A node that has a "
        "cluster-secret-file tries again with it";
  // A probe of the port, or a member that stops, closes the link without a fault.
  const bool warns = (fault != LoginFault::kNone || why.starts_with("TLS")) &&
                     may_warn(answers_, ip + " " + text, now_ms);
  log::at_level(warns ? log::Level::kWarning : log::Level::kDebug,
                is_group() ? "failover" : "cluster", "the bus refuses {}{}: {}", ip,
                as_user(login.hello()), text);
}

}  // namespace cobnut::cluster
