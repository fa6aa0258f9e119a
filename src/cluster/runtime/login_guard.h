// LoginGuard decides who may use the bus, and warns about logins that fail.
//
// Two nodes that both have a secret log in by that. Otherwise a member of a failover group logs in
// with the credentials of its replication, and a caller needs the permissions of a replica. A link
// stays open when the password changes, as a client's connection does. The guard reads the users
// and the failover group's view, but no shard, so it works while the data are being loaded.
//
// The nodes of a cluster log in only if one of the two requires the secret, because the other might
// be Redis or Valkey. A caller cannot know that beforehand, so it tries the other way if a link
// gets no answer.
//
// Only the bus thread uses it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/runtime/bus_login.h"
#include "cluster/runtime/bus_options.h"

namespace cobnut {
class Users;
class ClusterSecret;
struct ClusterState;
}  // namespace cobnut

namespace cobnut::cluster {

class LoginGuard final : private BusLogin::Judge {
 public:
  // All three arguments must outlive the guard. `rules` may change between its calls.
  LoginGuard(Users& users, const ClusterState& cluster, const LoginRules& rules)
      : users_(users), cluster_(cluster), rules_(rules) {}

  // call() makes the login for an outgoing link, and answer() makes it for an incoming link. They
  // return nullptr if the link has none.
  std::unique_ptr<BusLogin> call(const std::string& host, uint16_t bus_port);
  std::unique_ptr<BusLogin> answer();
  // Reports an outgoing link that the peer has closed without an answer.
  void note_unanswered(const std::string& host, uint16_t bus_port, bool had_login);
  // Returns why an open link has lost its right, or nullptr. `login` is nullptr if it has had none.
  const char* reason_to_close(const BusLogin* login, bool is_outgoing);
  // Explains a refusal of an outgoing link. It returns an empty text if the link has ended for
  // another reason, or if what has answered is no member.
  std::string refusal_of(const BusLogin& login, Bytes why) const;

  // These log a link that has ended during its login. They show `why` if the login has no fault.
  void report_call(const BusLogin& login, Bytes why, int64_t now_ms);
  void report_answer(const BusLogin& login, Bytes why, int64_t now_ms);

 private:
  // For each recent warning, the time until which it is not repeated.
  using Warnings = std::map<std::string, int64_t>;

  bool is_protected(bool is_loopback) override;
  std::vector<std::string> keys_of(Bytes user) override;
  std::vector<std::string> secret_keys() override;
  bool takes_passwords() override;
  LoginFault admit(const LoginHello& hello, Bytes own_address) override;

  bool is_group() const { return rules_.is_required; }
  ClusterSecret& secret() const;
  bool lacks_password() const;
  Bytes explain_call(const BusLogin& login) const;
  bool is_entry_of_another(Bytes entry) const;

  Users& users_;
  const ClusterState& cluster_;
  const LoginRules& rules_;
  // Outgoing and incoming links have separate limits, so that strangers who connect cannot suppress
  // the warnings about members.
  Warnings calls_, answers_;
  std::set<std::string> strict_nodes_;  // the entries of cluster nodes that may require the secret
};

}  // namespace cobnut::cluster
