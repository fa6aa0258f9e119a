#include "store/map_store.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server_state/stores.h"
#include "store/follow/mirror_loader.h"
#include "store/follow/store_follower.h"
#include "store/store_loader.h"
#include "store/store_writer.h"
#include "store/tenure.h"

namespace cobnut::store {
namespace {

class MapStore final : public Store {
 public:
  MapStore(Server& server, Tenure& tenure, const MapDefinition& map)
      : Store(map.name, map.store), context_{server, *this, tenure} {
    // Stores::follow() sets these two options only after start(), but the threads read them sooner.
    tuning.timeout_ms.store(map.store_tuning.timeout_ms);
    freshness.max_stale_ms.store(map.store_tuning.max_stale_ms);
    if (source.mirrors) mirror = &mirror_.emplace(server, *this);
  }
  // The main thread has joined the store's threads before anybody frees the store (O22).
  ~MapStore() override { ASSERT(has_stopped()); }

  // The start succeeds even if the database is unavailable.
  Status start(OutboxWriter* writer) override {
    Status started = Ok{};
    if (source.follows) started = follower_.prepare();
    if (source.follows && started.ok())
      started = context_.follower_thread.start("store-follower", [this] { follower_.run(); });
    if (source.mirrors && started.ok()) {
      started = context_.mirror_thread.start("store-mirror", [this] {
        MirrorLoader(context_, loader_, [this] { follower_.wake(); }).run();
      });
    }
    // mirror_thread needs a database connection, so a map that has it runs one loader thread fewer.
    const size_t loaders = StoreLoader::kThreads - (source.mirrors ? 1 : 0);
    for (size_t i = 0; i < loaders && source.loads() && started.ok(); i++)
      started = context_.loader_threads.start("store-loader", [this, i] { loader_.run(i); });
    if (!writes() || !started.ok()) return started;
    // The cast is safe, because install_stores() creates only StoreWriters.
    writer_ = static_cast<StoreWriter*>(writer);
    written_ = writer_->add_map(context_, [this] { loader_.wake(); });
    return Ok{};
  }

  bool submit(FetchPointer fetch) override {
    follower_.note_arrival(fetch->key);
    return loader_.submit(std::move(fetch));
  }
  void wake() override {
    loader_.wake();
    if (mirror_) {
      const MirrorProgress now = mirror_->progress.now();
      if (!now.is_whole() || now.awaits_new_slots()) context_.mirror_thread.wake();
    }
    if (written_ != nullptr) written_->writer_wakes->wake();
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
  bool begin_fill() override {
    if (mirror_) mirror_->progress.note_gap();
    return mirror_ || loader_.begin_fill();
  }
  void retry() override {
    if (written_ == nullptr) return;
    written_->retries.store(true);
    written_->writer_wakes->wake();
  }
  SignalPointer sync() override { return follower_.sync(); }
  void note_filled(Bytes key) override { follower_.note_arrival(key); }
  StoreStats stats() const override {
    StoreStats stats = context_.health.stats();
    stats.is_filling = loader_.is_filling();
    const int64_t since_ms = written_ != nullptr ? written_->oldest_ms.load() : INT64_MAX;
    stats.oldest_ms = static_cast<uint64_t>(std::max<int64_t>(monotonic_clock_ms() - since_ms, 0));
    if (source.follows) stats.follow = follower_.stats();
    if (mirror_) {
      stats.mirror = mirror_->stats();
      stats.is_filling = stats.mirror->state == MirrorState::kFilling;
    }
    return stats;
  }
  void set_in_force(bool is_in_force) override {
    if (mirror_) mirror_->set_in_force(is_in_force);
  }
  void stop() override {
    if (!context_.stops.exchange(true) && written_ != nullptr) writer_->note_stop();
    for (Worker* worker : workers_) worker->request_stop();
    follower_.wake();  // The follower sleeps in poll(), which request_stop() does not interrupt.
  }
  bool has_stopped() const override {
    return std::ranges::none_of(workers_, &Worker::is_running) &&
           (written_ == nullptr || written_->left.is_closed());
  }
  void join() override {
    for (Worker* worker : workers_) worker->stop();
    while (!has_stopped()) written_->left.wait();
    context_.program.release();
  }

 private:
  std::optional<Mirror> mirror_;
  StoreContext context_;
  StoreLoader loader_{context_};
  StoreWriter* writer_ = nullptr;       // The pointer is valid only until the first stop().
  std::shared_ptr<MapWriter> written_;  // nullptr if the map never writes to its store
  StoreFollower follower_{context_};
  const std::array<Worker*, 3> workers_{&context_.mirror_thread, &context_.follower_thread,
                                        &context_.loader_threads};
};

}  // namespace

void install_stores(Server& server, const Options& options) {
  const auto tenure = std::make_shared<Tenure>(server, options);
  server.stores.make_store = [&server, tenure](const MapDefinition& map) {
    return std::make_shared<MapStore>(server, *tenure, map);
  };
  server.stores.make_writer = [&server] { return std::make_unique<StoreWriter>(server); };
  server.stores.before_new_replica = [tenure] { tenure->expect_replica(); };
  server.stores.save_tenure = [tenure] { tenure->follow(); };
}

}  // namespace cobnut::store
