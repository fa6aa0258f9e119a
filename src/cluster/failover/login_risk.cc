#include "cluster/failover/login_risk.h"

#include "cluster/failover/founder.h"
#include "cluster/failover/refusals.h"

namespace cobnut::cluster {
namespace {

constexpr size_t kFailedLoginsOfRisk = 2;  // A single one may have timed out on a busy machine.

std::string own_login_risk(const BusContext& bus) {
  if (std::string refusals = describe_refusals(bus); !refusals.empty()) return refusals;
  const std::string closed = labels_of(bus, [&](const Peer& peer) {
    return peer.answers && peer.failed_logins >= kFailedLoginsOfRisk && leads_to_member(bus, peer);
  });
  if (closed.empty()) return {};
  return "This member cannot open a new link to " + closed +
         ", although an old one works. Check the firewall, and bind there";
}

}  // namespace

bool lacks_login(const BusContext& bus) { return !own_login_risk(bus).empty(); }

std::string login_risk(const BusContext& bus) {
  if (std::string own = own_login_risk(bus); !own.empty()) return own;
  const std::string others = labels_of(bus, [&](const Peer& peer) {
    return peer.answers && peer.report.lacks_login && peer.id != bus.myself().id &&
           bus.failover.membership.members.any_names(peer.id);
  });
  if (others.empty()) return {};
  return "A new login of " + others + " at another member fails. INFO failover there says why";
}

}  // namespace cobnut::cluster
