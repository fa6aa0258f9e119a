// Files have all field names, so a server that loads one learns its layouts anew, and the first
// rows of each table keep their own names. The background walk would shrink them only after a full
// server has evicted keys for them, or refused writes.
#pragma once

namespace cobnut {

struct Server;

// Repacks the hashes at once, if the data exceed maxmemory or the limit of a map.
// REQUIRES: all shards are held, and no client is being served.
void shrink_loaded_hashes(Server& server);

// Does the same for a loader that lets the loops evict before its file has ended.
class LoadedHashShrinker {
 public:
  explicit LoadedHashShrinker(Server& server) : server_(server) {}
  void before_eviction();

 private:
  static constexpr int kAttemptsMax = 8;

  Server& server_;
  int attempts_left_ = kAttemptsMax;
};

}  // namespace cobnut
