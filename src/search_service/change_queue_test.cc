#include "search_service/change_queue.h"

#include <doctest/doctest.h>

#include "search/schema/create.h"

namespace cobnut::search_service {
namespace {

using ChunkFilter = ChangeQueue::ChunkFilter;

struct QueueFixture {
  static std::shared_ptr<const search::Definition> definition() {
    const Bytes argv[] = {"index", "SCHEMA", "tag", "TAG"};
    return std::make_shared<const search::Definition>(*search::parse_create(argv));
  }

  // An empty tag removes the keys.
  static ChangeQueue::Documents batch(int keys, Bytes tag) {
    ChangeQueue::Documents documents;
    for (int i = 0; i < keys; i++) {
      search::Document& document = documents.emplace_back();
      document.id = search::id_of(Key(std::to_string(i)));
      if (tag.empty()) continue;
      document.kind = search::Document::Kind::kIndexed;
      document.hash = keyed_hash(tag);
      document.values.add(0, tag);
    }
    return documents;
  }

  Server server{Options{}, 1};
  Backpressure backpressure{server};
  search::Index index{definition()};
  ChangeQueue queue{index, server.budget, backpressure};
  search::Budget budget;
};

struct Interruption final : search::Budget {
  void checkpoint() override {
    if (action) std::exchange(action, {})();
  }
  std::function<void()> action;
};

TEST_CASE_FIXTURE(QueueFixture,
                  "change queue: a chunk that is built early waits for the one before") {
  queue.append(batch(1000, "a"));
  const SignalPointer progress = queue.next_progress();
  Interruption interruption;
  interruption.action = [&] {
    queue.append(batch(400, ""));
    CHECK_FALSE(queue.build_next(ChunkFilter::kSmall, budget));
    CHECK(queue.build_next(ChunkFilter::kAny, budget));
    CHECK_EQ(queue.published(), 0);
    CHECK_FALSE(progress->has_fired());
    size_t unpublished = 0;
    queue.for_each_unpublished([&](const search::Document&) { unpublished++; });
    CHECK_EQ(unpublished, 1400);
  };
  CHECK(queue.build_next(ChunkFilter::kReady, interruption));
  CHECK_EQ(queue.published(), 2);
  CHECK(progress->has_fired());
  CHECK_EQ(index.stats().documents, 600);
}

TEST_CASE_FIXTURE(QueueFixture, "change queue: writers wait until it is short again, or closed") {
  backpressure.queue_bytes_max = 100 * sizeof(search::Document);
  queue.append(batch(100, ""));
  CHECK_FALSE(server.pauses.has(PauseReason::kIndexBehind));
  queue.append(batch(1, ""));
  CHECK(server.pauses.has(PauseReason::kIndexBehind));
  SUBCASE("built") { queue.build_next(ChunkFilter::kAny, budget); }
  SUBCASE("closed") { queue.close(); }
  CHECK_FALSE(server.pauses.has(PauseReason::kIndexBehind));
}

TEST_CASE_FIXTURE(QueueFixture,
                  "change queue: evicted keys free their share of the index at once") {
  queue.append(batch(1000, "a"));
  CHECK_EQ(server.budget.used(), queue.bytes());
  queue.build_next(ChunkFilter::kAny, budget);
  const size_t whole = server.budget.used();
  CHECK_EQ(whole, index.stats().bytes);
  queue.append(batch(500, ""), 500);
  CHECK_EQ(server.budget.used(), whole - whole / 1000 * 500);
  queue.close();
  CHECK_EQ(server.budget.used(), 0);
}

}  // namespace
}  // namespace cobnut::search_service
