// Where two threads of a start meet: at a rename whose keys are in shards of both. The thread that
// comes first waits. The second one moves the value, and uses the first one's shard meanwhile, as
// an exception to I1.
//
// All threads read the same records in the same order, and a thread waits at one record at a time.
// So the partner of the earliest rendezvous waits nowhere, and comes. A thread that stops reading
// records breaks this, so it has to call cancel().
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <set>

#include "base/mutex.h"
#include "base/result.h"

namespace cobnut::aof {

// A thread of a start that waits for another one helps the tier's collector this often, since the
// other one may wait for a free segment.
constexpr std::chrono::milliseconds kHelpInterval{1};

class Rendezvous {
 public:
  // Two threads call it with the address of the same record, since they share its file. The second
  // one runs `work` and gets its result. The first one gets Ok, after the work. It calls `help`
  // while it waits, but never during the work.
  Status meet(const void* record, const std::function<Status()>& work,
              const std::function<void()>& help = {});
  // From now on no thread waits, and no work runs.
  void cancel();

 private:
  Mutex mutex_;
  std::condition_variable_any changed_;
  std::set<const void*> waiting_ GUARDED_BY(mutex_);  // at most one record for each thread
  bool is_cancelled_ GUARDED_BY(mutex_) = false;
};

}  // namespace cobnut::aof
