#include "commands/server/current_offset.h"

#include <utility>

#include "base/clock.h"
#include "executor/tasks/task.h"
#include "server_state/server.h"

namespace cobnut {
namespace {

class CurrentOffsetTask final : public Task {
 public:
  CurrentOffsetTask(Context& cx, Args args, uint64_t position, std::function<void(Reply&)> write)
      : Task(cx, args, {}), position_(position), write_(std::move(write)) {}

 private:
  // The wait is limited, because operators need INFO most when the replication thread is stuck.
  void perform(Reply& reply) override {
    constexpr int64_t kWaitMsMax = 500;
    const Replication& replication = *server.replication.replication;
    const int64_t until_ms = monotonic_clock_ms() + kWaitMsMax;
    Signal never;
    while (ok() && !replication.offset_covers(position_) && monotonic_clock_ms() < until_ms)
      await(WaitKind::kReplicas, never, monotonic_clock_ms() + 1);
    clear_error();  // A client that has closed its side of the connection still gets the reply.
    write_(reply);
  }

  const uint64_t position_;
  const std::function<void(Reply&)> write_;
};

}  // namespace

void reply_with_current_offset(Context& cx, Args args, std::function<void(Reply&)> write) {
  const Replication* const replication = cx.server.replication.replication;
  if (replication == nullptr || !Task::can_yield(cx)) return write(cx.reply);
  const uint64_t position = replication->position();
  if (replication->offset_covers(position)) return write(cx.reply);
  (new CurrentOffsetTask(cx, args, position, std::move(write)))->start();
}

}  // namespace cobnut
