// The panel of a failover group in the cluster view: its state, and each peer as this member sees it.

import {badIf, element, facts, fill, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";

const STATES = {
  "ok": "has a master", "forming": "has not formed yet", "electing": "elects a master",
  "plain-replica": "has not formed, because this server follows replicaof",
  "no-majority": "this member reaches no majority", "removed": "has removed this server",
};

function stateOf(peer) {
  if (peer.refuses) return ["bad", "refuses the login"];
  if (!peer.isReachable) return ["bad", "does not answer"];
  if (!peer.isMember) return ["warning", "not a member"];
  if (peer.role === "replica" && !peer.isInSync) return ["warning", "not in sync"];
  return ["", peer.role === "replica" ? "in sync" : "up"];
}

const COLUMNS = [
  {title: "peer", classes: "node", cell: ({address, id, isMyself}) =>
    element("span", "", address, " ", element("span", "faint", isMyself ? "this one" : id.slice(0, 8)))},
  {title: "state", classes: "state", cell: (peer) => element("span", ...stateOf(peer))},
  {title: "role", cell: ({role}) => role},
  {title: "behind", classes: "number", cell: ({behind}) => behind === null ? "" : format.bytes(behind)},
  {title: "differs in", classes: "differs", cell: ({differences}) =>
    differences.length > 0 ? element("span", "warning", differences.join(", ")) : ""},
];

export function showGroup(summary, members, group) {
  subtitle(summary, STATES[group.state]);
  fill(summary, facts([
    ["master", badIf(!group.master, group.master || "none")],
    ["can lose a member now", badIf(!group.canLoseOne, group.canLoseOne ? "yes" : "no")],
    ["members", `${group.members}, of which ${group.majority} are a majority`],
    ["this server is ready", badIf(!group.isReady, group.isReady ? "yes" : "no")],
    ["epoch", format.count(group.epoch)],
  ]), ...group.waitsFor ? [note(`${group.waitsFor}.`)] : []);
  const made = table(COLUMNS, group.peers);
  made.querySelectorAll("tbody tr").forEach((row, i) => {
    row.classList.toggle("lost", !group.peers[i].isReachable);
    // A narrow screen has no room for columns, so each cell carries its name.
    COLUMNS.forEach(({title}, column) => row.cells[column].dataset.name = title);
  });
  fill(members, made);
}
