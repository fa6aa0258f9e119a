#include "shard/filled_outboxes.h"

#include <doctest/doctest.h>

#include <vector>

#include "shard/outbox.h"

namespace cobnut {

TEST_CASE("an outbox counts as filled from when it expects an entry until its last one is gone") {
  using Shards = std::vector<size_t>;
  AllOutboxes all;
  const auto filled = [&] {
    Shards shards;
    all.filled.each([&](size_t shard) { shards.push_back(shard); });
    return shards;
  };
  Outbox low, high;
  low.count_in(all, 64);
  high.count_in(all, 4095);
  CHECK(filled().empty());
  high.expect_entry();
  CHECK(filled() == Shards{4095});
  for (const Bytes key : {"a", "b"}) low.edit(Key(key), [](OutboxEntry&) {});
  low.erase("a");
  CHECK(filled() == Shards{64, 4095});
  low.erase("b");
  CHECK(filled() == Shards{4095});
  high.clear();
  CHECK(filled().empty());
}

}  // namespace cobnut
