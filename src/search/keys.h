// How an index names keys, and how a query reads them. An index holds neither the names of keys nor
// pointers to them, since entries move.
#pragma once

#include <bitset>
#include <compare>
#include <cstdint>
#include <functional>
#include <span>

#include "base/bytes.h"
#include "base/hash.h"

namespace cobnut {
class Entry;
}

namespace cobnut::search {

// The slot of a key and 82 bits of its keyed hash. It means nothing to another process.
struct KeyId {
  Position position = 0;
  uint32_t check = 0;

  auto operator<=>(const KeyId&) const = default;
};
KeyId id_of(const Key& key);

using Slots = std::bitset<kSlots>;

// A key of any type that has not expired. It is valid while its shard is held or shared.
struct StoredKey {
  Key key;
  const Entry& entry;
  int64_t now_ms;
};

class KeySource {
 public:
  enum class Purpose : uint8_t {
    kPeek,  // to rank or sort the key
    kUse,   // to make a row of it. That counts for eviction and max-idle if a client gets the row
    kName,  // the same for its name alone. The entry may be a stub, unless it `may_differ`
  };
  // `may_differ`: the key may have changed since the query's snapshot.
  using Visit = std::function<void(size_t index, const StoredKey& key, bool may_differ)>;

  virtual ~KeySource() = default;
  // Visits those of `ids` that exist, in any order. It may yield between two visits, and fail the
  // query's Budget. `visit` runs with a shard locked, and only copies. A step() in it does not
  // yield.
  virtual void read(std::span<const KeyId> ids, Purpose purpose, const Visit& visit) = 0;
};

}  // namespace cobnut::search
