// LoginGuard decides who may use the bus of a failover group, and warns about logins that fail.
//
// A member logs in with the credentials of its replication, and a caller needs the permissions of a
// replica. A link stays open when the password changes, as a client's connection does. The guard
// reads the users and the failover group's view, but no shard, so it works while the data are being
// loaded.
//
// Only the bus thread uses it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/runtime/bus_login.h"
#include "cluster/runtime/bus_options.h"

namespace cobnut {
class Users;
struct ClusterState;
}  // namespace cobnut

namespace cobnut::cluster {

class LoginGuard final : private BusLogin::Judge {
 public:
  // All three arguments must outlive the guard. `rules` may change between its calls.
  LoginGuard(Users& users, const ClusterState& cluster, const LoginRules& rules)
      : users_(users), cluster_(cluster), rules_(rules) {}

  // call() makes the login for an outgoing link, and answer() makes it for an incoming link.
  std::unique_ptr<BusLogin> call(const std::string& host, uint16_t bus_port);
  std::unique_ptr<BusLogin> answer();
  // Returns false once ACL DELUSER has removed the link's user.
  bool has_user(const BusLogin& login);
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
  LoginFault admit(const LoginHello& hello, Bytes own_address) override;

  bool lacks_password() const;
  Bytes explain_call(const BusLogin& login) const;
  bool is_entry_of_another(Bytes entry) const;

  Users& users_;
  const ClusterState& cluster_;
  const LoginRules& rules_;
  // Outgoing and incoming links have separate limits, so that strangers who connect cannot suppress
  // the warnings about members.
  Warnings calls_, answers_;
};

}  // namespace cobnut::cluster
