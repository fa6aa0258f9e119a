// How a command reserves memory (memory/reservation.h). A refusal is an OOM error, and the command
// must then change nothing. A replayed command is never refused. Owner: the thread of the command.
#pragma once

#include <cstddef>
#include <type_traits>
#include <utility>
#include <vector>

#include "command_api/command.h"
#include "memory/reservation.h"

namespace cobnut {

// The scratch memory of one command. Replies reserve their own.
class CommandMemory {
 public:
  explicit CommandMemory(Context& cx) : cx_(cx) {}

  // For a size that is known in advance. False: the error is replied.
  [[nodiscard]] bool reserve(size_t bytes) { return take(bytes) || refuse(); }

  // -- For a result that grows. After a refusal the command may go on without it, until finish().
  [[nodiscard]] bool take(size_t bytes) { return memory_.take(bytes) || cx_.client.replays; }
  void put_back(size_t bytes) {
    if (!memory_.is_refused()) memory_.put_back(bytes);
  }
  // Appends an element that owns `owned_bytes`. It takes twice its size, since a vector doubles.
  template <typename Element>
  void push(std::vector<Element>& to, std::type_identity_t<Element> element,
            size_t owned_bytes = 0) {
    if (take(2 * sizeof(Element) + owned_bytes)) to.push_back(std::move(element));
  }
  // Call it when all is written, and before the reply. False: the error is replied.
  [[nodiscard]] bool finish() {
    memory_.release();
    return !memory_.is_refused() || cx_.client.replays || refuse();
  }

 private:
  [[gnu::cold]] bool refuse();  // replies, and returns false

  Context& cx_;
  MemoryReservation memory_;
};

// For a write that will allocate `bytes`, and whose record has about `recorded_bytes` for the AOF
// and the replicas. False: the error is replied.
[[nodiscard]] bool reserve_for_write(Context& cx, size_t bytes, size_t recorded_bytes);
// The same without a reply.
[[nodiscard]] bool try_reserve_for_write(const Context& cx, size_t bytes, size_t recorded_bytes);
// The same as reserve_for_write(), for a string that grows to `bytes`. `found` may be absent.
[[nodiscard]] inline bool reserve_for_string(Context& cx, Found found, size_t bytes) {
  if (bytes <= MemoryReservation::kUncheckedBytes) return true;
  const size_t present = found ? found->text_size() : 0;
  return bytes <= present || reserve_for_write(cx, bytes - present, 0);
}
// The same for a write whose record names up to `count` members of the key's value.
[[nodiscard]] bool reserve_for_removal(Context& cx, const Key& key, size_t count);

}  // namespace cobnut
