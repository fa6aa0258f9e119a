// Remembers two facts about the store row from which a key was loaded: when it was loaded, and how
// its JSON numbers were spelled. Writes need them, and the value does not show them (rules O17 and
// O18 of src/store/README.md).
//
// Most keys of a map share one default load time, so only the exceptions take memory: about 150
// bytes each, plus the key and the spellings. sweep() removes an exception once its key and its
// outbox entry are both gone. Times are monotonic. Owner: the thread that holds the shard.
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
  // Value of `loaded_ms` for a row that another process loaded.
  static constexpr int64_t kUnknown = -1;
  static constexpr int64_t kThisRun = 0;

  int64_t loaded_ms = kUnknown;  // the row's load began at this time or later
  // The original text of the row's numbers, or null if Cobnut prints all of them the same way.
  std::shared_ptr<const json::Spellings> spellings;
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
  void erase(Bytes key);  // resets the key to its map's default origin

  // Removes some origins whose key and outbox entry are gone. Call it periodically.
  void sweep(const Keyspace& keyspace, const Outbox& outbox);
  size_t bytes() const { return bytes_; }

 private:
  struct Tables {
    std::map<std::string, RowOrigin, std::less<>> exceptions;
    std::string next_swept;
    size_t added = 0;  // number of exceptions added since the last sweep
    std::array<int64_t, kMapNumbers> usual_ms{};
  };

  size_t bytes_ = 0;
  Lazy<Tables> tables_;
};

}  // namespace cobnut
