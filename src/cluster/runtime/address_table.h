// Knows the addresses of the names in failover-peers. It looks each name up again and again, and
// keeps the last addresses while DNS fails. It also decides when a link of the bus must leave an
// address that its name no longer has. In a cluster it stays empty.
//
// The address at which an entry answers on the bus serves all other connections to that member
// (PeerView::ip). Owner: the bus thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/runtime/name_lookups.h"

namespace cobnut::cluster {

class AddressTable {
 public:
  // Returns the addresses to dial, or none if no look-up of this name has succeeded yet. A peer
  // that must be dialed may have moved, so its next look-up comes sooner.
  std::vector<std::string> addresses_to_dial(const std::string& name);

  // Records the address of a link. It does nothing unless `to` has dialed a name of the table.
  void add_link(const action::Connect& to, const std::string& ip);
  void remove_link(LinkId link) { links_.erase(link); }
  // Returns an empty text if the link was not recorded.
  std::string address_of(LinkId link) const;

  // Takes the names from the view, and begins the look-ups that are due. Returns the links that the
  // caller must close, so that they are dialed again.
  std::vector<LinkId> follow(const GroupView& view, int64_t now_ms);

 private:
  struct Host {
    bool is_name = false;
    std::vector<std::string> ips;          // These are from the last look-up that has succeeded.
    int64_t looked_up_ms = INT64_MIN / 2;  // The last look-up began at this time.
    bool is_dialed = false;                // A link has asked for the addresses since then.
  };
  struct NamedLink {
    std::string name;
    uint16_t bus_port = 0;
    std::string ip;
    bool has_warned = false;
  };

  void update_hosts(const GroupView& view, int64_t now_ms);
  bool resolves_to(const std::string& host, const std::string& ip) const;
  bool is_outdated(const PeerView& peer) const;
  bool stands_in_for(const PeerView& other, const PeerView& peer) const;
  std::vector<const PeerView*> peers_that_stay(const GroupView& view) const;

  std::map<std::string, Host> hosts_;  // It has the hosts of the last view.
  std::map<LinkId, NamedLink> links_;  // It has only open links.
  NameLookups lookups_;
};

}  // namespace cobnut::cluster
