// ACL without sockets; tests/security/users has the rest. The steps are what valkey-server 8.0.1
// answered (tests/differ/record.py), except where a comment says so.
#include <doctest/doctest.h>

#include <algorithm>

#include "commands/testing/test_server.h"

namespace cobnut::testing {
namespace {

constexpr Step kAclSteps[] = {
    {"ACL CAT",
     "[\"keyspace\", \"read\", \"write\", \"set\", \"sortedset\", \"list\", \"hash\", \"string\", "
     "\"bitmap\", \"hyperloglog\", \"geo\", \"stream\", \"pubsub\", \"admin\", \"fast\", \"slow\", "
     "\"blocking\", \"dangerous\", \"connection\", \"transaction\", \"scripting\", \"json\", "
     "\"bloom\", \"search\", \"throttle\"]"},
    {"ACL CAT nosuch", "-ERR Unknown category 'nosuch'"},
    {"ACL CAT string x",
     "-ERR unknown subcommand or wrong number of arguments for 'CAT'. Try ACL HELP."},
    {"ACL GENPASS 0",
     "-ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
     "number up to 4096"},
    {"ACL GENPASS 4097",
     "-ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
     "number up to 4096"},
    {"ACL GENPASS x", "-ERR value is not an integer or out of range"},
    {"ACL GENPASS 1 2",
     "-ERR unknown subcommand or wrong number of arguments for 'GENPASS'. Try ACL HELP."},
    {"ACL WHOAMI", "\"default\""},
};

TEST_CASE("ACL CAT and GENPASS answer as Redis") {
  TestServer server;
  replay(server, kAclSteps);
}

TEST_CASE("a caller that is no client can ask for a password and for commands") {
  TestServer server;
  Users& users = server.server.users;
  CHECK(users.default_is_open());
  REQUIRE(server.run("acl setuser watcher on >pw +info (+client|list)") == "+OK");
  CHECK(users.verify("watcher", "wrong", "a console") == nullptr);
  CHECK(users.denials.newest(1).at(0).client == "a console");
  const acl::UserPointer watcher = users.verify("watcher", "pw", "a console");
  REQUIRE(watcher != nullptr);
  CHECK(users.may_run(*watcher, {"info", "client|list"}));
  CHECK(!users.may_run(*watcher, {"info", "scan"}));
  REQUIRE(server.run("acl setuser default off") == "+OK");
  CHECK(!users.default_is_open());
}

TEST_CASE("ACL CAT lists the commands and subcommands of a category") {
  TestServer server;
  const std::string scripting = server.run("acl cat SCRIPTING");
  for (const char* name : {"\"eval\"", "\"evalsha_ro\"", "\"script|load\"", "\"function|kill\""})
    CHECK(scripting.find(name) != std::string::npos);
  CHECK(scripting.find("\"get\"") == std::string::npos);
  CHECK(scripting.find("\"script\"") == std::string::npos);  // the container has no such category
  CHECK_EQ(server.run("acl cat hash"), server.run("command list filterby aclcat hash"));
}

TEST_CASE("ACL GENPASS makes another password each time, of as many digits as the bits need") {
  TestServer server;
  constexpr struct {
    const char* request;
    size_t digits;
  } kRequests[] = {{"acl genpass", 64},
                   {"acl genpass 1", 1},
                   {"acl genpass 5", 2},
                   {"acl genpass 128", 32},
                   {"acl genpass 4096", 1024}};
  for (const auto& [request, digits] : kRequests) {
    const std::string reply = server.run(request);
    REQUIRE(reply.size() == digits + 2);
    const std::string password = reply.substr(1, digits);
    CHECK(password.find_first_not_of("0123456789abcdef") == std::string::npos);
    if (digits > 16) CHECK(server.run(request) != reply);
  }
}

constexpr Step kReplicaofSteps[] = {
    {"REPLICAOF NO ONE", "+OK"},
    {"SLAVEOF no One", "+OK"},
    {"REPLICAOF no", "-ERR wrong number of arguments for 'replicaof' command"},
    {"REPLICAOF no two", "-ERR Invalid master port"},
    {"REPLICAOF 127.0.0.1 65536", "-ERR Invalid master port"},
    {"SLAVEOF 127.0.0.1 -1", "-ERR Invalid master port"},
};

TEST_CASE("REPLICAOF looks at its arguments") {
  TestServer server;
  replay(server, kReplicaofSteps);
  CHECK_EQ(server.run("role"), "[\"master\", :0, []]");
}

}  // namespace
}  // namespace cobnut::testing
