// Keeps the shared settings equal among the members of a failover group. README.md has the rules.
// Each error is the text of a reply. Owner: the thread of SettingsKeeper.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "settings/ledger.h"
#include "settings/member_link.h"

namespace cobnut {

class Sharing {
 public:
  Sharing(Server& server, Ledger& ledger, std::function<bool()> gives_up)
      : server_(server), ledger_(ledger), gives_up_(std::move(gives_up)) {}

  // Call it before a shared change, which must build on the settings that it leaves. It fails
  // unless this member is the master, and has begun its epoch.
  Status lead();
  // Lets the members check the next state, commits it, and sends it to them. REQUIRES: lead()
  Status change(KeptSettings next, const SettingValues& changes, uint64_t asking_id);
  // Mends each difference between this member and the others.
  void tick();

  // -- The requests of other members (member_link.h)
  Status answer_check(Bytes text) const;
  Result<SettingsVersion> answer_put(Bytes text);

 private:
  using Term = std::pair<uint64_t, uint64_t>;  // the role epoch, and the epoch of the election

  Status check_role(const GroupView& view) const;
  Status begin_epoch(const GroupView& view);
  Status check_at_members(const GroupView& view, const KeptSettings& next);
  Status spread(const GroupView& view);
  bool put(const PeerView& member, const std::string& text);
  Result<KeptSettings> get(const PeerView& member);
  void tick_as_master(const GroupView& view);
  void catch_up(const GroupView& view);

  Server& server_;
  Ledger& ledger_;
  const std::function<bool()> gives_up_;
  std::optional<Term> term_;      // in which this member has begun its epoch
  std::set<std::string> silent_;  // the members that have not answered the last check
  uint64_t highest_epoch_ = 0;    // that a member has shown in reply to a put
  int64_t next_try_ms_ = 0;       // tick() asks no member before this monotonic time
  std::string logged_obstacle_;
};

}  // namespace cobnut
