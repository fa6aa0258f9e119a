// A FIFO queue for each key of one shard, with the requests that wait to write that key. Each
// request has one Signal, called its turn, which is in the queues of all its keys. The request
// leaves all queues by firing that signal, which needs no shard lock.
//
// A client has at most one turn, so maxclients limits the length of a queue. Each call is linear in
// the length of its key's queue. Owner: the thread that holds the shard.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "shard/signal.h"

namespace cobnut {

class KeyQueues {
 public:
  bool has(Bytes key, const SignalPointer& turn) const;
  // Returns the signal directly before `turn` in the key's queue, or the last one if `turn` is not
  // queued. Returns null if there is none.
  SignalPointer ahead_of(Bytes key, const SignalPointer& turn);
  void join(Bytes key, const SignalPointer& turn);
  void drop_fired(Bytes key);
  size_t size() const { return queues_.size(); }

 private:
  using Queue = std::vector<SignalPointer>;
  using Queues = std::map<std::string, Queue, std::less<>>;
  void drop_fired(Queues::iterator at);

  Queues queues_;
  size_t swept_size_ = 0;  // number of queues after join() last removed the abandoned ones
};

}  // namespace cobnut
