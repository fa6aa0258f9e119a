#include "cluster/runtime/shared_state.h"

#include <doctest/doctest.h>

namespace cobnut::cluster {
namespace {

struct StartedState {
  StartedState() {
    state.start({});
    state.begin_change();
    state.end_change();
    state.take_work();
  }
  void add_slot(uint16_t slot) {
    state.administer(admin_request::AddSlots{{{slot, slot}}},
                     [this](const Cluster::Answer& answer) { answers.push_back(answer); });
  }

  SharedState state{{.port = 7001, .bus_port = 17001}, nullptr};
  std::vector<Cluster::Answer> answers;
};

TEST_CASE_FIXTURE(StartedState, "a new slot is neither shown nor saved before the shards have it") {
  add_slot(7);
  BusWork work = state.take_work();
  CHECK(work.needs_shards);
  CHECK(!work.actions.saves);
  CHECK(work.actions.answers.empty());
  CHECK(!state.take_work().needs_shards);  // one job is enough
  CHECK(state.newest_view()->slots_assigned == 0);

  CHECK(state.begin_change().slots.size() == 1);
  CHECK(state.view()->slots_assigned == 1);
  CHECK(state.take_work().actions.answers.empty());
  state.end_change();

  work = state.take_work();
  REQUIRE(work.actions.saves);
  CHECK(work.to_save->slots_assigned == 1);
  CHECK(work.actions.answers.size() == 1);
}

TEST_CASE_FIXTURE(StartedState, "no message and no tick comes into a transaction") {
  const LinkId link = state.new_link_id();
  state.step(input::Accepted{link, "127.0.0.1", "127.0.0.1"});
  state.take_work();
  CHECK(state.begin_transaction());
  CHECK(!state.begin_transaction());
  CHECK(!state.receive({link, nullptr}));
  state.tick({});
  CHECK(state.next_turn_ms() == kForever);
  state.end_transaction();
  CHECK(state.next_turn_ms() < kForever);
  CHECK(state.receive({link, nullptr}));
}

TEST_CASE_FIXTURE(StartedState, "after the stop each order has an answer, and no slot changes") {
  add_slot(7);
  CHECK(answers.empty());
  state.stop();
  add_slot(8);
  REQUIRE(answers.size() == 2);
  CHECK(answers[0].is_error);
  CHECK(answers[1].is_error);
  CHECK(state.begin_change().slots.empty());
}

}  // namespace
}  // namespace cobnut::cluster
