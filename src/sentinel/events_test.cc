#include "sentinel/events.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "sentinel/testing/fake_member.h"

namespace cobnut::sentinel {
namespace {

// One line for each event.
std::string follow(EventSource& source, const FakeMember& member, bool tls = false) {
  std::string lines;
  for (const Event& event : source.follow(member.group, member.options))
    lines += event.channel + (" " + (tls ? event.tls_text : event.plain_text)) + "\n";
  return lines;
}

TEST_CASE("sentinel events: the first master is announced, and an equal view has no events") {
  FakeMember member;
  EventSource source;
  member.lose_master(GroupView::State::kForming);
  CHECK(follow(source, member).empty());
  member.group = healthy_view();
  CHECK(follow(source, member) ==
        "+switch-master mymaster a 1 a 1\n"
        "+slave slave b:2 b 2 @ mymaster a 1\n"
        "+slave slave c:3 c 3 @ mymaster a 1\n"
        "+sentinel sentinel id-a a 21 @ mymaster a 1\n"
        "+sentinel sentinel id-c c 23 @ mymaster a 1\n");
  member.group.peers[2].offset++;
  CHECK(follow(source, member).empty());
}

TEST_CASE("sentinel events: a master dies, another one is elected, and the first returns empty") {
  FakeMember member;
  EventSource source;
  follow(source, member);
  member.lose_master(GroupView::State::kElecting);
  member.group.peers[0].is_reachable = false;
  CHECK(follow(source, member) ==
        "+sdown master mymaster a 1\n"
        "+sdown sentinel id-a a 21 @ mymaster a 1\n");
  member.group.state = GroupView::State::kOk;
  member.group.master = 2;
  CHECK(follow(source, member) ==
        "+switch-master mymaster a 1 c 3\n"
        "+slave slave a:1 a 1 @ mymaster c 3\n"
        "+sdown slave a:1 a 1 @ mymaster c 3\n"
        "+slave slave b:2 b 2 @ mymaster c 3\n");
  member.group.peers[0].is_reachable = true;
  member.group.peers[0].id = "id-new";
  CHECK(follow(source, member) ==
        "-sdown slave a:1 a 1 @ mymaster c 3\n"
        "+sentinel sentinel id-new a 21 @ mymaster c 3\n");
}

TEST_CASE("sentinel events: a master that is elected again is no switch") {
  FakeMember member;
  EventSource source;
  follow(source, member);
  member.lose_master(GroupView::State::kElecting);
  CHECK(follow(source, member) == "+sdown master mymaster a 1\n");
  member.group = healthy_view();
  std::swap(member.group.peers[0], member.group.peers[2]);
  member.group.master = 2;
  CHECK(follow(source, member) == "-sdown master mymaster a 1\n");
}

TEST_CASE("sentinel events: a handover has TLS ports for clients with TLS") {
  FakeMember member;
  EventSource source;
  follow(source, member);
  member.group.master = 1;
  CHECK(follow(source, member, true) ==
        "+switch-master mymaster a 11 b 12\n"
        "+slave slave a:11 a 11 @ mymaster b 12\n"
        "+slave slave c:13 c 13 @ mymaster b 12\n");
}

}  // namespace
}  // namespace cobnut::sentinel
