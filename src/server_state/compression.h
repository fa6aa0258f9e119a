// The process-wide part of compression: the training thread, the memory limits for the Repacker,
// and the stats. compression/README.md describes the whole.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/thread.h"
#include "keyspace/compression/repacker.h"
#include "metrics/compression_stats.h"

namespace cobnut {

struct Server;
struct Shard;

class Compression {
 public:
  explicit Compression(Server& server) : server_(server) {}
  ~Compression();
  Compression(const Compression&) = delete;
  Compression& operator=(const Compression&) = delete;

  // The main thread calls it ten times a second. It starts a thread for the samples that are full,
  // and counts dictionaries, contexts, samples and cached blocks towards maxmemory.
  void tick();

  // Runs one slice of this shard's Repacker. True: more is due. REQUIRES: the shard is held.
  bool repack_slice(Shard& shard);

  // -- for loaders. REQUIRES: all shards are held
  // Whether the data are above maxmemory or a map's limit, but by so little that they may yet fit.
  bool needs_recompression();
  // Compresses what is still plain. Then it uses higher levels while needs_recompression().
  void end_loading();

  // -- any thread
  // Without a map, it sums over all keys.
  CompressionStats stats(std::optional<MapNumber> map = std::nullopt) const;
  uint64_t overhead_bytes() const { return published_bytes_.load(); }  // as of the last tick()

 private:
  void tend_block_cache();
  void publish_overhead();
  Repacker::Room room_of(const Keyspace& keyspace, MapNumber map) const;
  MapSet maps_to_recompress() const;
  void recompress(int level);

  Server& server_;
  std::atomic<size_t> published_bytes_{0};
  int64_t next_sweep_ms_ = 0;                 // main thread; monotonic
  Thread training_thread_;                    // main thread
  std::atomic<int64_t> next_training_ms_{0};  // monotonic; INT64_MAX during a training
};

}  // namespace cobnut
