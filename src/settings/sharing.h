// Replicates the group-wide ("shared") settings, such as ACL users, within a failover group.
// Errors are reply texts. README.md has the rules. Owner: the thread of SettingsKeeper.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server_state/failover_group.h"
#include "settings/ledger.h"

namespace cobnut {

// A member of a failover group sends these requests to another member's client port, each on a new
// connection. Both sides first prove that they know the group's secret or password
// (server_state/node_login.h).
//
//   REPLCONF cobnut-settings-get ?        +"text"     the member's shared settings, in quotes
//   REPLCONF cobnut-settings-check text   +OK         the member could apply the settings in `text`
//   REPLCONF cobnut-settings-put text     +version    the member has saved this version: that of
//                                                     `text`, or a later one
constexpr Bytes kSettingsRequest = "cobnut-settings-";
constexpr Bytes kGetSettings = "cobnut-settings-get", kCheckSettings = "cobnut-settings-check",
                kPutSettings = "cobnut-settings-put";

class Sharing {
 public:
  Sharing(Server& server, Ledger& ledger, std::function<bool()> gives_up)
      : server_(server), ledger_(ledger), gives_up_(std::move(gives_up)) {}

  // Call it before changing a group-wide setting. It fails unless this server is the master. The
  // first call after an election also fetches the newest settings from a majority of the members,
  // and saves them under a new epoch.
  Status lead();
  // Asks the other members to validate the settings `next`, commits them here, and sends them to
  // those members. REQUIRES: lead() succeeded.
  Status change(KeptSettings next, const SettingValues& changes, uint64_t asking_id);
  // Repairs any difference between the settings of this member and those of the others.
  void tick();

  // -- The requests of other members
  Status answer_check(Bytes text) const;
  Result<SettingsVersion> answer_put(Bytes text, bool has_proved_secret);

 private:
  // Identifies one period as master: the count of this server's role changes, and the election.
  using Term = std::pair<uint64_t, uint64_t>;

  Status check_role(const GroupView& view) const;
  Status begin_epoch(const GroupView& view);
  Status check_at_members(const GroupView& view, const KeptSettings& next);
  Status spread(const GroupView& view);
  bool put(const PeerView& member, const std::string& text);
  Result<KeptSettings> get(const PeerView& member);
  void fetch(const SettingsVersion& wanted);
  void tick_as_master(const GroupView& view);
  void catch_up(const GroupView& view);

  Server& server_;
  Ledger& ledger_;
  const std::function<bool()> gives_up_;
  std::optional<Term> term_;      // the term in which lead() last succeeded
  std::set<std::string> silent_;  // members that did not answer the check, so spread() skips them
  // The highest epoch of a newer settings version that a member has reported, or 0. This master
  // then begins a higher epoch, so that its own settings win.
  uint64_t highest_epoch_ = 0;
  int64_t next_try_ms_ = 0;  // tick() asks no member before this monotonic time
  std::string logged_obstacle_;
};

}  // namespace cobnut
