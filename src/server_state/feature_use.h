// Which features of feature_table.h this process has used, and which ones its replicas lack.
//
//   - Code that stores the data of a feature notes it first (I39). From then on the AOF has the
//     feature's format. A Cobnut replica that lacks the feature gets its fallback, or else no
//     further byte of the stream (I38).
//   - If the feature has no fallback, a master refuses the first use while such a replica is
//     connected. That keeps the backups of a cluster whose upgrade is under way.
//
// Any thread.
#pragma once

#include <atomic>

#include "base/bytes.h"
#include "server_state/feature_table.h"

namespace cobnut {

class FeatureUse {
 public:
  // Both arguments outlive the object.
  FeatureUse(const FeatureTable& table, const std::atomic<bool>& is_replica)
      : table_(table), is_replica_(is_replica) {}

  // Returns the features that have been noted since the process started.
  FeatureSet used() const { return used_.load(); }
  // Notes features that cannot be refused, because they have a fallback or come from a file or a
  // master.
  void note(FeatureSet features) {
    if ((features & ~used()) != 0) used_.fetch_or(features);
  }
  // Notes features that a client wants to use. If one is refused, it notes none and returns the
  // error.
  [[nodiscard]] Bytes try_note(FeatureSet features) {
    const Bytes error = refusal(features);
    if (error.empty()) note(features);
    return error;
  }

  // Returns the features that clients may not use now. A replica refuses none, because it must
  // apply whatever its master sends.
  FeatureSet refused() const {
    const FeatureSet lacked = lacked_.load();
    return lacked == 0 || is_replica_.load() ? 0 : lacked & ~used();
  }
  // Returns the error for a use of these features, or an empty string if all are allowed.
  Bytes refusal(FeatureSet features) const {
    const FeatureRow* const row = table_.oldest(features & refused());
    return row == nullptr ? Bytes() : row->refusal;
  }

  // Sets the features that at least one connected Cobnut replica lacks.
  void set_lacked_by_replicas(FeatureSet features) {
    features &= table_.with_refusal();
    if (lacked_.load() != features) lacked_.store(features);
  }

 private:
  const FeatureTable& table_;
  const std::atomic<bool>& is_replica_;
  std::atomic<FeatureSet> used_{0};
  std::atomic<FeatureSet> lacked_{0};  // Holds only features that have a refusal.
};

}  // namespace cobnut
