// Names each way in which a cluster and a failover group behave differently, although they run the
// same code. BusState chooses one of the two tables at the end of this file. The shared code asks
// for the rule that it needs, and not for the kind of deployment. Plain data.
#pragma once

namespace cobnut::cluster {

struct BusRules {
  // If true, MEET and gossip add nodes, any heartbeat may change an address, and CLUSTER FORGET
  // removes a node. If false, the reports from failover-peers alone do all that
  // (failover/member_changes.h).
  bool admits_by_gossip;

  // If true, the listed members vote and are the witnesses, whatever their role. If false, the
  // masters with slots are (state/voters.h).
  bool members_vote;

  // If true, the roster follows the list of members: the first roster names every member with data,
  // no other node becomes a copy, and a master hands over only to a copy. If false, the roster
  // follows the replicas that connect to the master.
  bool roster_follows_members;

  // If true, slots move between replica sets, so a master without slots may get some. If false, the
  // latest master has all slots, and a master without slots leads nothing.
  bool slots_move;

  // If true, every master needs a lease. Each term begins with a new one, which rests only on the
  // present members that know of no successor. If false, a master needs a lease only among three or
  // more masters, keeps it from term to term, and waits for news of its slots after a start.
  bool lease_is_per_term;

  // If true, a campaign begins only while a majority say that they miss the master, as after the
  // pre-vote of Raft. If false, the master's FAIL flag is enough. That flag then outlasts the
  // return of the master, so that its replicas can finish their election.
  bool needs_pre_vote;

  // If true, the pause between two attempts of a campaign doubles, and includes the time that a
  // save of nodes.conf takes. So one of two candidates gets through even if each step takes
  // seconds. If false, the pause grows linearly.
  bool backs_off_exponentially;

  // If true, a node keeps what a partial resync needs. It keeps its data when it joins. When it has
  // handed over before a stop, it waits for the replication id of its successor.
  bool protects_partial_resync;
};

constexpr BusRules kClusterRules = {
    .admits_by_gossip = true,
    .members_vote = false,
    .roster_follows_members = false,
    .slots_move = true,
    .lease_is_per_term = false,
    .needs_pre_vote = false,
    .backs_off_exponentially = false,
    .protects_partial_resync = false,
};

constexpr BusRules kFailoverGroupRules = {
    .admits_by_gossip = false,
    .members_vote = true,
    .roster_follows_members = true,
    .slots_move = false,
    .lease_is_per_term = true,
    .needs_pre_vote = true,
    .backs_off_exponentially = true,
    .protects_partial_resync = true,
};

}  // namespace cobnut::cluster
