// KeyCopy copies keys from the restored data to the target, by DUMP and RESTORE. Without REPLACE,
// RESTORE itself refuses a key that exists. So a client's write is never overwritten, however
// closely it precedes ours, and a request can be repeated. Main thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "cli/into/source_server.h"
#include "cli/into/tally.h"
#include "cli/into/target.h"
#include "config/flags.h"

namespace cobnut::cli::into {

class KeyCopy {
 public:
  KeyCopy(Target& target, const RestoreFlags& flags, Tally& tally, FILE* progress)
      : target_(target), flags_(flags), tally_(tally), progress_(progress) {}

  Status read_maps();  // Learns which keys have a store at the target.
  // `point_ms` is the Unix time whose data the source holds. REQUIRES: read_maps() has succeeded.
  Status copy(SourceServer& source, int64_t db, int64_t point_ms);

 private:
  struct Candidate {
    std::string key;
    int64_t expiry_ms = 0;  // 0: it has none
    int64_t bytes = 0;
    Fate fate = Fate::kAdded;
  };

  bool has_store(int64_t db, Bytes key) const;
  Result<std::vector<Candidate>> describe(SourceServer& source, const Answer& keys, int64_t db,
                                          int64_t point_ms);
  Status drop_present(std::vector<Candidate>& candidates, int64_t db);
  Status restore(SourceServer& source, const std::vector<Candidate>& candidates, int64_t db);
  void keep_rate(int64_t units);

  Target& target_;
  const RestoreFlags& flags_;
  Tally& tally_;
  FILE* const progress_;
  std::map<std::string, bool> has_store_;  // by the name of a map
  int64_t next_us_ = 0;                    // The rate allows more at this monotonic time.
  int64_t shown_ms_ = 0;
};

}  // namespace cobnut::cli::into
