// The password login of this process at another server, as a client or as a node. Pure.
//
// Each connection sends request() by itself, because some block and others do not. What a refusal
// means is also up to it. The members of a group, and nodes that share a secret, prove a key
// instead (server_state/node_login.h).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace cobnut {

struct Options;

class Login {
 public:
  Login() = default;
  // An empty user is the default user. If the password is empty too, the login is empty.
  Login(Bytes user, Bytes password) {
    if (!user.empty()) {
      request_ = {"AUTH", std::string(user), std::string(password)};
    } else if (!password.empty()) {
      request_ = {"AUTH", std::string(password)};
    }
  }
  // Takes the arguments of AUTH as a client has given them to MIGRATE, even empty ones.
  explicit Login(std::span<const Bytes> arguments) : request_{"AUTH"} {
    request_.insert(request_.end(), arguments.begin(), arguments.end());
  }
  bool operator==(const Login&) const = default;

  bool empty() const { return request_.empty(); }  // Then no AUTH is sent.
  const std::vector<std::string>& request() const { return request_; }
  Bytes user() const;  // It is the default user unless the request names one.
  Bytes password() const { return empty() ? Bytes() : request_.back(); }

 private:
  std::vector<std::string> request_;
};

// These two use masteruser and masterauth. Without a password they are empty.
// The nodes of a cluster or a group share their users, so masterauth defaults to requirepass.
Login login_at_nodes(const Options& options);
// Outside of a group the master may be any server, so it does not get requirepass.
Login login_at_master(const Options& options);

}  // namespace cobnut
