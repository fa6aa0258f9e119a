#include "store/map_store.h"

#include <utility>
#include <vector>

#include "base/thread.h"
#include "store/follow/store_follower.h"
#include "store/store_loader.h"
#include "store/store_writer.h"

namespace cobnut::store {
namespace {

class MapStore final : public Store {
 public:
  MapStore(Server& server, Tenure& tenure, const MapDefinition& map)
      : Store(map.name, map.store), context_{server, *this, tenure} {
    timeout_ms.store(map.store_tuning.timeout_ms);  // cobnut-store may start before the tuning
    freshness.max_stale_ms.store(map.store_tuning.max_stale_ms);
  }
  ~MapStore() override {
    stop();
    await_stop();
  }

  Status start() {
    Status started = writes() ? add_thread("store-writer", [this] { writer_.run(); }) : Ok{};
    if (source.follows && started.ok()) started = follower_.prepare();
    if (source.follows && started.ok())
      started = add_thread("store-follower", [this] { follower_.run(); });
    for (size_t i = 0; i < StoreLoader::kThreads && source.loads() && started.ok(); i++)
      started = add_thread("store-loader", [this, i] { loader_.run(i); });
    return started;
  }

  bool submit(FetchPointer fetch) override {
    follower_.note_arrival(fetch->key);
    return loader_.submit(std::move(fetch));
  }
  void wake() override {
    loader_.wake();
    if (writes()) writer_.wake();
  }
  std::string load_outage() const override { return context_.health.outage(StoreHealth::kLoads); }
  std::string write_outage() const override { return context_.health.outage(StoreHealth::kWrites); }
  bool lacks_column(Bytes field) const override { return context_.columns.lacks(field); }
  uint64_t ask_columns() override { return context_.columns.ask(); }
  bool has_answered_columns(uint64_t query) const override {
    return context_.columns.has_answered(query);
  }
  std::optional<std::vector<std::string>> columns_since(int64_t loaded_ms) const override {
    return context_.columns.since(loaded_ms);
  }
  size_t column_count() const override { return context_.columns.count(); }
  void note_outdated(Bytes key) override { follower_.note_outdated(key); }
  bool begin_fill() override { return loader_.begin_fill(); }
  void retry() override { writer_.retry(); }
  SignalPointer sync() override { return follower_.sync(); }
  void note_filled(Bytes key) override { follower_.note_arrival(key); }
  StoreStats stats() const override {
    StoreStats stats = context_.health.stats();
    stats.is_filling = loader_.is_filling();
    stats.oldest_ms = static_cast<uint64_t>(writer_.oldest_wait_ms());
    if (source.follows) stats.follow = follower_.stats();
    return stats;
  }
  void stop() override {
    context_.stops.store(true);
    loader_.wake_all();
    follower_.wake();
    writer_.wake();
  }
  bool has_stopped() const override { return running_.load() == 0; }
  void await_stop() override {
    for (Thread& thread : std::exchange(threads_, {})) thread.join();
  }

 private:
  Status add_thread(const char* thread_name, std::function<void()> body) {
    running_.fetch_add(1);
    Result<Thread> thread = start_thread(thread_name, [this, body = std::move(body)] {
      body();
      running_.fetch_sub(1);
    });
    if (!thread.ok()) return running_.fetch_sub(1), Error{thread.error()};
    threads_.push_back(std::move(*thread));
    return Ok{};
  }

  StoreContext context_;
  StoreLoader loader_{context_};
  StoreWriter writer_{context_, [this] { loader_.wake(); }};
  StoreFollower follower_{context_};
  std::atomic<int> running_{0};
  std::vector<Thread> threads_;
};

}  // namespace

Result<StorePointer> open_store(Server& server, Tenure& tenure, const MapDefinition& map) {
  const auto store = std::make_shared<MapStore>(server, tenure, map);
  if (Status started = store->start(); !started.ok()) return Error{started.error()};
  return StorePointer(store);
}

}  // namespace cobnut::store
