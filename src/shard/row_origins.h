// What a write must know of the row that its key was loaded from, and the value does not tell: when
// that was, and how the row spells its numbers (rules O17 and O18 of src/store/README.md).
//
// One time stands for most keys of a map, so only exceptions take memory: about 150 bytes each,
// plus the key and the spellings. An exception is swept when neither its key nor an outbox entry is
// left. Times are monotonic. Owner: the thread that holds the shard.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/lazy.h"
#include "keyspace/keyspace.h"
#include "shard/outbox.h"

namespace cobnut {
namespace json {
class Spellings;
}

struct RowOrigin {
  static constexpr int64_t kUnknown = -1;  // another process has loaded the row
  static constexpr int64_t kThisRun = 0;

  int64_t loaded_ms = kUnknown;                      // its load began then, or later
  std::shared_ptr<const json::Spellings> spellings;  // nullptr: all are those that we print
  size_t spellings_bytes = 0;
};

class RowOrigins {
 public:
  RowOrigin of(MapNumber map, Bytes key) const;
  int64_t usual_ms(MapNumber map) const { return tables_.read().usual_ms[map]; }
  void set_usual(MapNumber map, int64_t loaded_ms) {
    if (loaded_ms != usual_ms(map)) tables_.write().usual_ms[map] = loaded_ms;
  }
  void set(Bytes key, RowOrigin origin);
  void erase(Bytes key);  // it has the usual origin

  void sweep(const Keyspace& keyspace, const Outbox& outbox);  // call it now and then
  size_t bytes() const { return bytes_; }

 private:
  struct Tables {
    std::map<std::string, RowOrigin, std::less<>> exceptions;
    std::string next_swept;
    size_t added = 0;  // since the last sweep
    std::array<int64_t, kMapNumbers> usual_ms{};
  };

  size_t bytes_ = 0;
  Lazy<Tables> tables_;
};

}  // namespace cobnut
