#include "peer/login.h"

#include "acl/user.h"
#include "config/options.h"

namespace cobnut {

Bytes Login::user() const { return request_.size() == 3 ? request_[1] : acl::kDefaultUser; }

Login login_at_nodes(const Options& options) {
  const Bytes password = options.masterauth.empty() ? options.requirepass : options.masterauth;
  return password.empty() ? Login() : Login(options.masteruser, password);
}

Login login_at_master(const Options& options) {
  if (options.masterauth.empty() && !options.has_failover_group()) return {};
  return login_at_nodes(options);
}

}  // namespace cobnut
