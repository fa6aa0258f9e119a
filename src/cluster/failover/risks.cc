#include "cluster/failover/risks.h"

#include "cluster/backups/floor.h"
#include "cluster/backups/own_replica_set.h"
#include "cluster/failover/login_risk.h"
#include "cluster/failover/peer_links.h"
#include "cluster/failover/twins.h"
#include "cluster/majority.h"

namespace cobnut::cluster {
namespace {

constexpr char kNeedsAll[] =
    "Writes need every member with data, by min-backup-count or min-replicas-to-write";

// Returns a member that answers this node, but not the peer. The two could not elect together.
const Peer* hidden_from(const BusContext& bus, const Peer& peer) {
  for (const NodeId& id : peer.report.unreached) {
    const Peer* const other = id != bus.myself().head().id ? peer_with(bus, id) : nullptr;
    if (other != nullptr && other->answers) return other;
  }
  return nullptr;
}

// Returns why a member would be of no help in a failover, or an empty text. A master's own
// readiness does not matter, because its replicas decide it.
std::string flaw_of_member(const BusContext& bus, const NodeId& id) {
  const bool is_myself = id == bus.myself().id;
  const Peer* const peer = peer_with(bus, id);
  const std::string name = peer != nullptr ? peer->label() : "Node " + id.text();
  const BackupMessage* const status = fresh_status(bus, id);
  const Fitness fitness = is_myself           ? own_fitness(bus)
                          : status != nullptr ? status->fitness
                                              : Fitness::kUnknown;
  if (is_impaired(fitness)) return name + " " + std::string(describe_impairment(fitness));
  if (is_myself) return {};
  if (peer == nullptr || !peer->answers) return name + " does not answer";
  if (id == bus.myself().head().id) return {};
  if (!peer->report.is_ready) return name + " is not in sync";
  // A master that cannot be dialed judges by the last statuses whether it may give way.
  if (bus.myself().is_master() && last_status(bus, id) == nullptr)
    return name + " has not reported to this master yet";
  const Peer* const hidden = hidden_from(bus, *peer);
  return hidden != nullptr ? name + " cannot reach " + hidden->label() : "";
}

// A master needs so many replicas for a write.
size_t replicas_needed(const BusContext& bus, const CopyList& list) {
  return std::max(floor_of(bus, list), static_cast<size_t>(bus.settings.min_replicas_to_write));
}

// Without any one member, the others must be a majority, enough copies for an election, and enough
// for the floor.
std::string risk_of_list(const BusContext& bus, const CopyList& list) {
  NodeIds sound;
  std::string flaws;
  for (const NodeId& member : list.witnesses) {
    const std::string flaw = flaw_of_member(bus, member);
    if (flaw.empty()) {
      sound.push_back(member);
    } else {
      flaws += (flaws.empty() ? "" : ". ") + flaw;
    }
  }
  const auto count_sound = [&](const NodeIds& ids) {
    return static_cast<size_t>(
        std::ranges::count_if(ids, [&](const NodeId& id) { return contains(sound, id); }));
  };
  const NodeIds with_data = members_with_data(bus, list);
  const bool keeps_floor = count_sound(with_data) > replicas_needed(bus, list) + 1;
  const bool can_elect = sound.size() > majority_of(list.witnesses.size()) &&
                         count_sound(list.copies) > list.copies.size() - list.backups();
  const bool has_successor = std::ranges::any_of(with_data, [&](const NodeId& id) {
    return id != bus.myself().head().id && contains(sound, id) && may_lead(bus, id);
  });
  if (can_elect && keeps_floor && has_successor) return {};
  if (!flaws.empty()) return flaws;
  if (!can_elect) return "Too few members are in the in-sync replica set";
  if (!keeps_floor) return kNeedsAll;
  return "No replica may become the master, because each has replica-priority 0";
}

std::string risk_of_roster(const BusContext& bus) {
  if (bus.copy.roster == nullptr) return {};
  for (const CopyList& list : bus.copy.roster->lists)
    if (std::string risk = risk_of_list(bus, list); !risk.empty()) return risk;
  return {};
}

// Returns true if the options of this replica would let it take no write as the master's successor.
bool would_need_all(const BusContext& bus) {
  if (bus.copy.roster == nullptr || bus.settings.failover.only_votes) return false;
  const CopyList& list = bus.copy.roster->lists.back();
  return members_with_data(bus, list).size() <= replicas_needed(bus, list) + 1;
}

}  // namespace

// The master decides, because it has the newest roster. A replica adds what it knows of itself, and
// names the reason as it sees the members.
std::string risk_of_group(const BusContext& bus, bool is_ready) {
  if (own_fitness(bus) == Fitness::kCannotSave) return flaw_of_member(bus, bus.myself().id);
  if (std::string twins = describe_twins(bus); !twins.empty()) return twins;
  if (std::string logins = login_risk(bus); !logins.empty()) return logins;
  if (bus.myself().is_master()) return risk_of_roster(bus);
  if (!is_ready) return "This member is not in sync";
  if (would_need_all(bus)) return kNeedsAll;
  const Peer& master = *peer_with(bus, bus.myself().head().id);
  if (master.answers && master.report.can_lose_one) return {};
  std::string risk = risk_of_roster(bus);
  return risk.empty() ? "The master reports a risk, which its INFO failover names" : risk;
}

}  // namespace cobnut::cluster
