#include "sentinel/session.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sentinel/commands.h"
#include "sentinel/testing/fake_member.h"

namespace cobnut::sentinel {
namespace {

using enum GroupView::State;

// Sends one inline command. The lines of the reply are joined by spaces, without the lengths of
// bulk strings.
std::string ask(Session& session, const std::string& line) {
  const std::string output = feed(session, line.empty() ? "" : line + "\r\n");
  std::string text;
  for (size_t at = 0, end = 0; (end = output.find("\r\n", at)) != Bytes::npos; at = end + 2) {
    const std::string part = output.substr(at, end - at);
    if (!part.starts_with('$') || part == "$-1") text += (text.empty() ? "" : " ") + part;
  }
  return text;
}

bool has(const std::string& text, Bytes part) { return text.find(part) != Bytes::npos; }

TEST_CASE("sentinel: the master has Sentinel's fields, in both protocols") {
  FakeMember member;
  member.options.node_timeout_ms = 3000;
  member.group.peers[0].silent_ms = 40;
  Session session(member, 1, false);
  const std::string fields =
      "name mymaster ip a port 1 runid id-a flags master link-pending-commands 0 link-refcount 1 "
      "last-ping-sent 0 last-ok-ping-reply 40 last-ping-reply 40 down-after-milliseconds 3000 "
      "info-refresh 40 role-reported master role-reported-time 40 config-epoch 7 num-slaves 2 "
      "num-other-sentinels 2 quorum 2 failover-timeout 5000 parallel-syncs 2";
  CHECK(ask(session, "SENTINEL MASTER mymaster") == "*40 " + fields);
  CHECK(ask(session, "sentinel get-master-addr-by-name mymaster") == "*2 a 1");
  CHECK(ask(session, "SENTINEL GET-PRIMARY-ADDR-BY-NAME other") == "*-1");
  CHECK(ask(session, "SENTINEL MASTER other") == "-ERR No such master with that name");
  CHECK(ask(session, "SENTINEL MYID") == "id-b");
  CHECK(ask(session, "ROLE") == "*2 sentinel *1 mymaster");
  CHECK(has(ask(session, "INFO"), "name=mymaster,status=ok,address=a:1,slaves=2,sentinels=3"));
  CHECK(has(ask(session, "HELLO 3"), "proto :3 id :1 mode sentinel"));
  CHECK(ask(session, "SENTINEL PRIMARIES") == "*1 %20 " + fields);
}

TEST_CASE("sentinel: a vote-only member is no replica, and one without the port is no Sentinel") {
  FakeMember member;
  member.group.peers[2].only_votes = true;
  member.group.peers[0].sentinel_port = 0;
  member.group.peers[1].host = "::1";
  Session session(member, 1, false);
  const std::string replicas = ask(session, "SENTINEL REPLICAS mymaster");
  CHECK(replicas.starts_with("*1 *42 name [::1]:2 ip ::1 port 2 runid id-b flags slave "));
  CHECK(has(replicas, "master-link-status ok master-host a master-port 1 "));
  CHECK(ask(session, "SENTINEL SLAVES mymaster") == replicas);
  CHECK(ask(session, "SENTINEL SENTINELS mymaster")
            .starts_with("*1 *28 name id-c ip c port 23 runid id-c flags sentinel "));
  CHECK(ask(session, "SENTINEL CKQUORUM mymaster").starts_with("+OK 3 usable Sentinels."));
}

TEST_CASE("sentinel: a client with TLS gets TLS ports") {
  FakeMember member;
  Session session(member, 1, true);
  CHECK(ask(session, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster") == "*2 a 11");
  const std::string replicas = ask(session, "SENTINEL REPLICAS mymaster");
  CHECK(has(replicas, "name c:13 ip c port 13 "));
  CHECK(has(replicas, "master-port 11 "));
  ask(session, "SUBSCRIBE +slave");
  CHECK(session.deliver({"+slave", "plain", "tls"}));
  CHECK(ask(session, "") == "*3 message +slave tls");
}

TEST_CASE("sentinel: only an instance that is down has s-down-time") {
  FakeMember member;
  Session session(member, 1, false);
  CHECK(!has(ask(session, "SENTINEL REPLICAS mymaster"), "s-down-time"));
  member.group.peers[2].is_reachable = false;
  member.group.peers[2].silent_ms = member.options.node_timeout_ms + 9;
  const std::string replicas = ask(session, "SENTINEL REPLICAS mymaster");
  CHECK(has(replicas, "runid id-c flags s_down,slave,disconnected "));
  CHECK(has(replicas, " s-down-time 9 down-after-milliseconds "));
  CHECK(has(replicas, "master-link-status err"));
}

TEST_CASE("sentinel: no reply recommends a master unless the view has one") {
  for (const GroupView::State state : {kForming, kPlainReplica, kElecting, kNoMajority, kRemoved}) {
    FakeMember member;
    member.lose_master(state);
    Session session(member, 1, false);
    const std::string masters = ask(session, "SENTINEL MASTERS");
    CHECK((masters == "*0") == (state == kElecting));
    CHECK(has(masters, "ip a port 1 runid id-a flags s_down,master,") == (state != kElecting));
    CHECK(ask(session, "SENTINEL MASTER mymaster").starts_with("-MASTERDOWN "));
    CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-MASTERDOWN "));
    CHECK(has(ask(session, "INFO sentinel"), "status=odown,address=?:0,"));
    const std::string replicas = ask(session, "SENTINEL REPLICAS mymaster");
    CHECK(!has(replicas, "master-host a"));
    CHECK(has(replicas, "flags slave ") == (state == kElecting));
    CHECK(ask(session, "SENTINEL CKQUORUM mymaster").starts_with("+OK") == (state == kElecting));
    CHECK(member.handovers.empty());
  }
}

bool is_turned_away(FakeMember& member, const std::string& line) {
  Session session(member, 1, false);
  return ask(session, line).empty() && session.is_closing();
}

constexpr const char* kAddressQuestion = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";

TEST_CASE("sentinel: a member outside of a working group turns libraries away") {
  for (const GroupView::State state : {kForming, kPlainReplica, kNoMajority, kRemoved}) {
    FakeMember member;
    member.lose_master(state);
    for (const char* line : {kAddressQuestion, "HELLO 3", "CLIENT SETINFO lib-name x"})
      CHECK(is_turned_away(member, line));
    for (const char* line : {"PING", "INFO", "SENTINEL GET-MASTER-ADDR-BY-NAME other"})
      CHECK(!is_turned_away(member, line));
    member.lose_master(kElecting);
    CHECK(is_turned_away(member, kAddressQuestion));
  }
}

TEST_CASE("sentinel: an election answers nil, until it has taken too long") {
  FakeMember member;
  const int64_t most_ms = Standing::kElectionTimeoutsMax * member.options.node_timeout_ms;
  member.lose_master(kElecting);
  member.pass_time(most_ms - 1);
  Session session(member, 1, false);
  CHECK(ask(session, kAddressQuestion) == "*-1");
  member.pass_time(most_ms);
  CHECK(is_turned_away(member, kAddressQuestion));
  member.group = healthy_view();
  member.pass_time(most_ms);
  CHECK(ask(session, kAddressQuestion) == "*2 a 1");
}

TEST_CASE("sentinel: with a password, nothing runs before the login") {
  FakeMember member;
  member.set_password("pw");
  for (const char* login : {"AUTH pw", "AUTH default pw", "HELLO 2 AUTH default pw"}) {
    Session session(member, 1, false);
    for (const char* wrong : {"AUTH x", "AUTH other pw", "HELLO 3 AUTH default x"})
      CHECK(ask(session, wrong).starts_with("-WRONGPASS"));
    for (const char* line : {"PING", "INFO", "ROLE", "HELLO 3", "SUBSCRIBE a", "CLIENT ID",
                             "COMMAND", "SENTINEL MASTERS", "SENTINEL FAILOVER mymaster"})
      CHECK(ask(session, line).starts_with("-NOAUTH"));
    CHECK(!session.is_established());
    CHECK(!ask(session, login).starts_with("-"));
    CHECK(ask(session, "CLIENT GETNAME") == "$-1");
    CHECK(session.is_established());
  }
  CHECK(member.handovers.empty());
}

TEST_CASE("sentinel: FAILOVER needs the present password, or a server without one") {
  FakeMember member;
  member.is_open = false;
  Session session(member, 9, false);
  CHECK(ask(session, "AUTH default guess") == "+OK");
  CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-NOPERM"));
  member.set_password("pw");
  CHECK(ask(session, "PING") == "+PONG");
  CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-NOAUTH"));
  CHECK(member.handovers.empty());
  CHECK(ask(session, "AUTH pw") == "+OK");
  CHECK(ask(session, "SENTINEL FAILOVER mymaster\r\nPING").empty());
  CHECK(member.handovers == std::vector<uint64_t>{9});
  session.end_handover({});
  CHECK(ask(session, "") == "+OK +PONG");
}

TEST_CASE("sentinel: a user of the member may ask, but may not order a failover") {
  for (const char* port_password : {"", "pw", "other"}) {
    FakeMember member;
    member.set_password(port_password);
    Session session(member, 1, false);
    CHECK(ask(session, "AUTH shop wrong").starts_with("-WRONGPASS"));
    CHECK(ask(session, "AUTH shop pw") == "+OK");
    CHECK(ask(session, kAddressQuestion) == "*2 a 1");
    CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-NOPERM"));
    CHECK(member.handovers.empty());
  }
}

TEST_CASE("sentinel: FAILOVER has Sentinel's errors, and passes on those of the bus") {
  FakeMember member;
  Session session(member, 1, false);
  CHECK(ask(session, "SENTINEL FAILOVER mymaster now") == "-ERR Unknown failover option specified");
  CHECK(ask(session, "SENTINEL FAILOVER mymaster COORDINATED").empty());
  session.end_handover({true, "ERR no"});
  CHECK(ask(session, "") == "-ERR no");
  member.group.is_failing_over = true;
  CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-INPROG"));
  member.group.peers[1].only_votes = true;
  member.group.peers[2].is_reachable = false;
  CHECK(ask(session, "SENTINEL FAILOVER mymaster").starts_with("-NOGOODSLAVE"));
}

TEST_CASE("sentinel: a subscriber gets one message for its channel and for each pattern") {
  FakeMember member;
  Session session(member, 1, false);
  CHECK(ask(session, "SUBSCRIBE +sdown") == "*3 subscribe +sdown :1");
  CHECK(ask(session, "PSUBSCRIBE * -*") == "*3 psubscribe * :2 *3 psubscribe -* :3");
  CHECK(session.deliver({"+sdown", "text", ""}));
  CHECK(ask(session, "PING") == "*3 message +sdown text *4 pmessage * +sdown text *2 pong ");
  CHECK(ask(session, "ROLE").starts_with("-ERR Can't execute 'role'"));
  CHECK(ask(session, "PUNSUBSCRIBE") == "*3 punsubscribe * :2 *3 punsubscribe -* :1");
  CHECK(ask(session, "QUIT\r\nPING") == "+OK");
  CHECK(session.is_closing());
}

TEST_CASE("sentinel: requests, subscriptions and output are bounded") {
  FakeMember member;
  Session session(member, 1, false);
  Arena scratch;
  SUBCASE("a long request") {
    const std::string half(Session::kRequestBytesMax / 2, 'x');
    CHECK(ask(session, "PING " + half) == half);
    CHECK(ask(session, "PING " + half + half).starts_with("-ERR Protocol error"));
    CHECK(session.is_closing());
  }
  SUBCASE("subscriptions") {
    CHECK(ask(session, "SUBSCRIBE " + std::string(kNameBytesMax + 1, 'x')).starts_with("-ERR"));
    for (size_t i = 0; i < kSubscriptionsMax; i++)
      CHECK(ask(session, "SUBSCRIBE " + std::to_string(i)).starts_with("*3"));
    CHECK(ask(session, "PSUBSCRIBE more").starts_with("-ERR"));
    CHECK(ask(session, "SUBSCRIBE 0").starts_with("*3"));
  }
  SUBCASE("a client that reads no replies") {
    const size_t one = feed(session, "INFO\r\n").size();
    for (int i = 0; i < 500; i++) session.receive("INFO\r\n");
    session.run(scratch);
    CHECK(!session.wants_input());
    CHECK(session.output().size() < Session::kOutputPauseBytes + one);
    CHECK(feed(session, "").size() == 500 * one);
  }
  SUBCASE("a subscriber that reads no events") {
    ask(session, "SUBSCRIBE +slave");
    const Event event{"+slave", std::string(Session::kOutputBytesMax / 2, 'x'), ""};
    CHECK(session.deliver(event));
    CHECK(!session.deliver(event));
  }
}

}  // namespace
}  // namespace cobnut::sentinel
