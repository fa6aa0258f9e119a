// Runs the queries of one loop in turn. Together they get one slice in each turn of the loop, so
// its other clients wait no longer for a hundred queries than for one. Owner: the loop's thread.
#pragma once

#include <cstdint>
#include <deque>

#include "executor/home_loop.h"

namespace cobnut::search_service {

class Scheduler final : private Runnable {
 public:
  class Work {
   public:
    virtual ~Work() = default;
    // Until this monotonic time. It calls add() again if it wants more, and may delete itself.
    virtual void work_until(int64_t deadline_us) = 0;
  };

  void add(Work& work, HomeLoop& home);

 private:
  void run(Mailbox& me) override;

  HomeLoop* home_ = nullptr;
  std::deque<Work*> ready_;  // at most one for each client
  bool is_scheduled_ = false;
  uint64_t turn_ = 0;
  int64_t left_us_ = 0;  // of that turn
};

}  // namespace cobnut::search_service
