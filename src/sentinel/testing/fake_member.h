// A member with a made-up view, for the tests of sentinel-port.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/arena.h"
#include "config/options.h"
#include "sentinel/call.h"
#include "sentinel/session.h"

namespace cobnut::sentinel {

// The members are a, b and c, with the ports 1, 2 and 3. Their TLS ports begin at 11, and their
// sentinel-ports at 21. The master is a, and this member is b.
inline GroupView healthy_view() {
  GroupView view{
      .state = GroupView::State::kOk, .master = 0, .epoch = 7, .members = 3, .majority = 2};
  for (uint16_t i = 0; i < 3; i++) {
    const std::string host(1, static_cast<char>('a' + i));
    view.peers.push_back({.host = host,
                          .port = static_cast<uint16_t>(1 + i),
                          .tls_port = static_cast<uint16_t>(11 + i),
                          .sentinel_port = static_cast<uint16_t>(21 + i),
                          .id = "id-" + host,
                          .token = "secret",
                          .is_myself = i == 1,
                          .is_reachable = true,
                          .is_member = true,
                          .is_in_sync = true,
                          .has_link = i != 0,
                          .offset = 500});
  }
  return view;
}

class FakeMember final : public Member {
 public:
  GroupView group = healthy_view();
  Settings options = Settings::of(Options{});
  Standing position;
  bool is_open = true;
  std::vector<uint64_t> handovers;  // the clients that have asked for one

  FakeMember() { pass_time(0); }

  void pass_time(int64_t now_ms) { position.follow(group, now_ms, options.node_timeout_ms); }
  void set_password(Bytes password) { options.user = acl::User::initial(password); }
  void lose_master(GroupView::State state) {
    group.state = state;
    group.master.reset();
    pass_time(0);
  }

  const GroupView& view() const override { return group; }
  const Standing& standing() const override { return position; }
  const Settings& settings() const override { return options; }
  size_t connected_clients() const override { return 1; }
  int64_t uptime_seconds() const override { return 5; }
  bool accepts_own_user(Bytes name, Bytes password) override {
    return name == "shop" && password == "pw";
  }
  bool is_failover_open() override { return is_open; }
  bool begin_handover(uint64_t client_id) override {
    handovers.push_back(client_id);
    return true;
  }
};

// Gives the bytes to the session, and returns all output that it has or can produce.
inline std::string feed(Session& session, Bytes input) {
  static Arena scratch;
  if (session.wants_input()) session.receive(input);
  std::string output;
  for (session.run(scratch); !session.output().empty(); session.run(scratch)) {
    output += session.output();
    session.consume(session.output().size());
  }
  return output;
}

}  // namespace cobnut::sentinel
