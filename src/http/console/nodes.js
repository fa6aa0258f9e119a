// The panel of nodes: who has which slots, and how far the copies are behind.

import {colourOf, element, fill, note, penOf, subtitle, swatch, table} from "./dom.js";
import * as format from "./format.js";
import {sum} from "./samples.js";

const SLOTS = 16384;
const NODE_COLOURS = ["blue", "orange", "green", "purple", "pink", "grey"];

const slotCount = (node) => sum(node.slots, ([first, last]) => last - first + 1);
const stateText = (state) => element("span", state === "up" ? "" : "bad", state);

// Masters in the order of their slots, each followed by its replicas.
function arranged(nodes) {
  const ids = new Set(nodes.filter((node) => !node.master).map((node) => node.id));
  const firstSlot = (node) => node.slots[0]?.[0] ?? SLOTS;
  return nodes.filter((node) => !ids.has(node.master))
      .sort((a, b) => firstSlot(a) - firstSlot(b))
      .flatMap((master, i) => [{...master, colour: NODE_COLOURS[i % NODE_COLOURS.length]},
                               ...nodes.filter((node) => node.master === master.id && !master.master)]);
}

function paintSlots(canvas, rows, moving) {
  const {pen, width, height} = penOf(canvas);
  const paint = (colour, first, last, top, least) => {
    pen.fillStyle = colourOf(colour);
    pen.fillRect(first / SLOTS * width, top, Math.max((last - first + 1) / SLOTS * width, least), height);
  };
  paint("line", 0, SLOTS - 1, 0, 0);
  for (const node of rows) {
    for (const [first, last] of node.slots) {
      paint(node.colour, first, last, 0, 0.5);
      if (node.state !== "up") paint("bad", first, last, height * 0.6, 0.5);
    }
  }
  for (const slot of moving) paint("ink", slot, slot, 0, 2);
}

function clusterTable(rows, {cluster, replicas}, {copies}) {
  const byId = new Map(rows.map((node) => [node.id, node]));
  // This node knows exactly how far its own replicas are. Of others it knows what gossip has told.
  const behind = (node) => copies.find(({id}) => id === node.id)?.behind ??
                           replicas.find(({address}) => address === node.address)?.behind ??
                           Math.max((byId.get(node.master)?.offset ?? 0) - node.offset, 0);
  const nameOf = (node) => [node.address, node.name, node.id === cluster.nodes[0].id ? "(this one)" : ""].join(" ");
  return table([
    {title: "node", classes: "text",
     cell: (node) => element("span", "", node.master ? "  └ " : swatch(node.colour), nameOf(node))},
    {title: "id", classes: "faint extra", cell: ({id}) => id.slice(0, 8)},
    {title: "role", classes: "faint extra", cell: ({master}) => master ? "replica" : "master"},
    {title: "slots", classes: "number", cell: (node) => node.master ? "" : format.count(slotCount(node))},
    {title: "behind", classes: "number", cell: (node) => node.master ? format.bytes(behind(node)) : ""},
    {title: "state", cell: ({state}) => stateText(state)},
  ], rows);
}

function backupsTable(backups, nodes) {
  const alarm = (text, isBad) => element("span", isBad ? "bad" : "", text);
  const addressOf = (id) => nodes.find((node) => node.id === id)?.address ?? id.slice(0, 8);
  const rows = [
    ["backups that a write waits for", format.count(backups.wanted)],
    ["backups that follow later", format.count(backups.wantedAsync)],
    ["backups that are missing", alarm(format.count(backups.missing), backups.missing > 0)],
    ["replies without a backup", alarm(format.count(backups.unbacked), backups.unbacked > 0)],
    ["has all that it acknowledged", alarm(backups.isWhole ? "yes" : "no", !backups.isWhole)],
    ...backups.waitsFor.map((id) => ["to take over, it waits for", alarm(addressOf(id), true)]),
  ];
  return table([{title: "this node", cell: ([label]) => label},
                {title: "", classes: "number", cell: ([, value]) => value}], rows);
}

function copiesTable(copies) {
  return table([
    {title: "server", classes: "text", cell: ({address}) => address},
    {title: "role", classes: "faint", cell: ({role}) => role},
    {title: "behind", classes: "number", cell: ({behind}) => format.bytes(behind)},
    {title: "state", cell: ({state}) => stateText(state)},
  ], copies);
}

export function showNodes(section, {nodes, backups}) {
  const {cluster, master, replicas} = nodes;
  section.classList.toggle("first", Boolean(cluster));
  if (!cluster) {
    const copies = [...master ? [{...master, role: "master"}] : [],
                    ...replicas.map((replica) => ({...replica, role: "replica"}))];
    subtitle(section, copies.length > 0 ? "that this server is linked with" : "");
    return fill(section, copies.length > 0 ? copiesTable(copies) : note("This server has no replica and no cluster."));
  }
  const rows = arranged(cluster.nodes);
  const owned = sum(rows, slotCount);
  subtitle(section, [format.amount(rows.length, "node"),
                     owned < SLOTS ? `${format.amount(SLOTS - owned, "slot")} without an owner` : "",
                     cluster.moving.length > 0 ? `${format.amount(cluster.moving.length, "slot")} on the move` : "",
                    ].filter(Boolean).join(", "));
  const strip = element("canvas");
  const ends = element("p", "ends", element("span", "", "slot 0"), element("span", "", format.count(SLOTS - 1)));
  const hasBackups = backups.wanted + backups.wantedAsync + backups.waitsFor.length > 0;
  fill(section, element("div", "slots", strip, ends), clusterTable(rows, nodes, backups),
       ...hasBackups ? [backupsTable(backups, cluster.nodes)] : []);
  paintSlots(strip, rows, cluster.moving);
}
