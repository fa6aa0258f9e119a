#include "main/login_warnings.h"

#include "peer/login.h"

namespace cobnut {
namespace {

// Members should have the same users, so the others would answer as this one does.
bool accepts_own_login(const Options& options, const acl::UserList& users) {
  const Login login = login_at_master(options);
  const auto user = users.find(login.user());
  return user != users.end() && user->second->accepts(acl::password_hash(login.password()));
}

}  // namespace

std::vector<std::string> warnings_about_logins(const Options& options, const acl::UserList& users) {
  std::vector<std::string> warnings;
  const acl::User& user = *users.find(acl::kDefaultUser)->second;
  const std::string& password = options.requirepass;
  if (!password.empty() && !(user.needs_password() && user.accepts(acl::password_hash(password)))) {
    warnings.emplace_back(
        options.has_bus() && options.masterauth.empty()
            ? "requirepass does not apply to clients, because the user default has rules of its "
              "own. This server still logs in to other nodes with it, since masterauth is empty"
            : "requirepass has no effect: the user default has rules of its own, which say how it "
              "logs in");
  }
  if (options.has_failover_group() && options.cluster_secret_file.empty() &&
      !accepts_own_login(options, users)) {
    warnings.emplace_back(
        "the users of this member refuse its own login, so the members cannot reach each other. "
        "Check masteruser and masterauth, which defaults to requirepass");
  }
  return warnings;
}

}  // namespace cobnut
