#include "peer/login.h"

#include <doctest/doctest.h>

#include "config/options.h"

namespace cobnut {
namespace {

using AuthRequest = std::vector<std::string>;

TEST_CASE("a login names its user only if it has one") {
  CHECK(Login("", "").empty());
  CHECK(Login("", "pw").request() == AuthRequest{"AUTH", "pw"});
  CHECK(Login("ann", "").request() == AuthRequest{"AUTH", "ann", ""});
  CHECK(Login("ann", "pw").user() == "ann");
  CHECK(Login("ann", "pw").password() == "pw");
  CHECK(Login("", "pw").user() == "default");
  CHECK(Login().user() == "default");
  CHECK(Login().password().empty());
}

TEST_CASE("the login of MIGRATE keeps empty arguments") {
  const Bytes password[] = {""}, user_and_password[] = {"", "pw"};
  CHECK(Login(password).request() == AuthRequest{"AUTH", ""});
  CHECK(Login(user_and_password).request() == AuthRequest{"AUTH", "", "pw"});
}

TEST_CASE("a master gets requirepass only inside a failover group") {
  Options options;
  options.masteruser = "ann";
  CHECK(login_at_nodes(options).empty());
  options.requirepass = "own";
  CHECK(login_at_nodes(options) == Login("ann", "own"));
  CHECK(login_at_master(options).empty());
  options.masterauth = "theirs";
  CHECK(login_at_nodes(options) == Login("ann", "theirs"));
  CHECK(login_at_master(options) == Login("ann", "theirs"));
  options.masterauth.clear();
  options.failover_peers = "a:1 b:2 c:3";
  CHECK(login_at_master(options) == Login("ann", "own"));
}

}  // namespace
}  // namespace cobnut
