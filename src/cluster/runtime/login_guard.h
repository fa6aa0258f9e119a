// Who may use the bus of a failover group, and the warnings about logins that fail.
//
// A member logs in as its replication does, and a caller needs the permission of a replica. A link
// outlives a change of the password, as a client's connection does. The guard reads the users and
// the group's view, but no shard, so it works while the data are loaded.
//
// Owner: the bus thread.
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
  // All three outlive the guard, and `rules` may change between its calls.
  LoginGuard(Users& users, const ClusterState& cluster, const LoginRules& rules)
      : users_(users), cluster_(cluster), rules_(rules) {}

  std::unique_ptr<BusLogin> call(const std::string& host, uint16_t bus_port);
  std::unique_ptr<BusLogin> answer();
  bool has_user(const BusLogin& login);  // It is false after ACL DELUSER.

  // Reports a link that has ended during its login. `why` counts if the login has no fault.
  void report_call(const BusLogin& login, Bytes why, int64_t now_ms);
  void report_answer(const BusLogin& login, Bytes why, int64_t now_ms);

 private:
  // For each recent warning, the time until which it is not repeated.
  using Warnings = std::map<std::string, int64_t>;

  bool is_protected(bool is_loopback) override;
  std::vector<std::string> keys_of(Bytes user) override;
  LoginFault admit(const LoginHello& hello, Bytes own_address) override;

  bool lacks_password() const;
  bool is_entry_of_another(Bytes entry) const;

  Users& users_;
  const ClusterState& cluster_;
  const LoginRules& rules_;
  Warnings calls_, answers_;  // They are separate, so strangers cannot silence those about members.
};

}  // namespace cobnut::cluster
