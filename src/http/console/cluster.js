// The cluster view: sums, the owners of slots, and each node. Without a cluster it shows the failover group, or
// this server's master and replicas.

import {badIf, colourOf, element, facts, fill, note, panel, penOf, subtitle, swatch, table} from "./dom.js";
import * as format from "./format.js";
import {showGroup} from "./group.js";
import {ask, sum} from "./samples.js";

const SLOTS = 16384;
const NODE_COLOURS = ["blue", "orange", "green", "purple", "pink", "grey"];
const FIRST_REPLIES_MS = 150;  // the first request only makes the server ask the other nodes
const PROBLEMS_SHOWN = 8;
const STATES = {
  asking: ["faint", "asking"], unreachable: ["bad", "does not answer"], refuses: ["warning", "refuses"],
  busy: ["bad", "busy"],
};
const BUS_STATES = {failed: ["bad", "failed"], suspected: ["bad", "suspected"], joining: ["faint", "joining"]};
const IS_BROWSER_LOCAL = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(location.hostname);

const slotCount = (node) => sum(node.slots, ([first, last]) => last - first + 1);
const isLost = (node) => node.state === "unreachable" || node.bus === "failed" || node.bus === "suspected";
const cpu = (cores) => `${format.count(100 * cores)}\u00a0%`;
const wantedKind = (own) => own.wantedAsync > 0 ? "replica" : "synchronous replica";

// Masters in the order of their slots, each followed by its replicas. All nodes show the same order.
function arranged(nodes) {
  const firstSlot = (node) => node.slots[0]?.[0] ?? SLOTS;
  const sorted = [...nodes].sort((a, b) => firstSlot(a) - firstSlot(b) || a.address.localeCompare(b.address));
  const replicasOf = new Map(sorted.filter((node) => !node.master).map(({id}) => [id, []]));
  for (const node of sorted) replicasOf.get(node.master)?.push(node);
  return sorted.filter((node) => !replicasOf.has(node.master)).flatMap((master, i) => {
    const replicas = replicasOf.get(master.id) ?? [];
    return [{...master, colour: NODE_COLOURS[i % NODE_COLOURS.length], replicas},
            ...replicas.map((replica) => ({...replica, masterOffset: master.offset}))];
  });
}

function paintSlots(canvas, rows, migrating) {
  const {pen, width, height} = penOf(canvas);
  const paint = (colour, ranges, top, least) => {
    pen.fillStyle = colourOf(colour);
    for (const [first, last] of ranges) {
      pen.fillRect(first / SLOTS * width, top, Math.max((last - first + 1) / SLOTS * width, least), height);
    }
  };
  paint("line", [[0, SLOTS - 1]], 0, 0);
  for (const node of rows.filter(({slots}) => slots.length > 0)) {
    paint(node.colour, node.slots, 0, 0.5);
    if (isLost(node)) paint("bad", node.slots, height * 0.6, 0.5);
  }
  paint("ink", migrating.map((slot) => [slot, slot]), 0, 2);
}

function stateOf(node, own) {
  const hasSlots = node.slots.length > 0;
  const marks = [
    node.bus !== "joining" && STATES[node.state],
    BUS_STATES[node.bus],
    hasSlots && node.isDown && ["bad", "not serving"],
    node.lacksLink && ["warning", "no link to its master"],
    node.missing > 0 && ["bad", `lacks ${format.amount(node.missing, wantedKind(own))}`],
  ].filter(Boolean);
  if (marks.length === 0) marks.push(["", "up"]);
  if (hasSlots && !node.missing && node.replicas?.every(isLost)) marks.push(["faint", "no replica"]);
  if (node.migrates) marks.push(["faint", "migrates slots"]);
  const made = element("span", "", ...marks.flatMap(([level, text]) => [", ", element("span", level, text)]).slice(1));
  made.title = node.problem ?? "";
  return made;
}

// The server builds `url` from an IP address and a port that it has checked.
function consoleOf(node) {
  if (node.url && (node.console === "network" || IS_BROWSER_LOCAL)) {
    return Object.assign(element("a", "", "open"), {href: node.url, rel: "noreferrer"});
  }
  if (node.state !== "up") return "";
  return element("span", "faint", {off: "off", local: "local only"}[node.console] ?? "unknown");
}

function nodesTable(rows, {cluster: {nodes: [myself], own}, replicas}) {
  // This node knows exactly how far its own replicas are. Of others it knows what gossip has told.
  const behind = (node) => own.replicas.find(({id}) => id === node.id)?.behind ??
                           replicas.find(({address}) => address === node.address)?.behind ??
                           Math.max((node.masterOffset ?? 0) - node.offset, 0);
  const metric = (title, field, text) =>
    ({title, classes: "number", cell: (node) => typeof node[field] === "number" ? text(node[field], node) : ""});
  const columns = [
    {title: "node", classes: "node", cell: (node) =>
      element("span", "", node.colour ? swatch(node.colour) : "└\u00a0", node.address, " ",
              element("bdi", "faint", node.name || node.id.slice(0, 8)))},
    {title: "state", classes: "state", cell: (node) => stateOf(node, own)},
    {title: "role", cell: ({role}) => role},
    {title: "slots", classes: "number", cell: (node) => node.master ? "" : format.count(slotCount(node))},
    {title: "behind", classes: "number", cell: (node) => node.master ? format.bytes(behind(node)) : ""},
    metric("keys", "keys", format.count),
    metric("memory", "memory",
           (used, {maxmemory}) => format.bytes(used) + (maxmemory > 0 ? ` of ${format.bytes(maxmemory)}` : "")),
    metric("ops/s", "operations", format.rate),
    metric("errors/s", "errors",
           (rate, {error}) => error ? element("span", "warning", `${format.rate(rate)} ${error.slice(0, 16)}`) : "0"),
    metric("CPU", "cores", cpu),
    metric("clients", "clients", format.count),
    {title: "version",
     cell: ({version}) => version ? element("span", version === myself.version ? "faint" : "warning", version) : ""},
    {title: "console", cell: (node) => node.id === myself.id ? "this one" : consoleOf(node)},
  ];
  const made = table(columns, rows);
  made.querySelectorAll("tbody tr").forEach((row, i) => {
    row.classList.toggle("lost", isLost(rows[i]));
    // A narrow screen has no room for columns, so each cell carries its name.
    columns.forEach(({title}, column) => row.cells[column].dataset.name = title);
  });
  return made;
}

// They stand above the table, where a large cluster cannot hide them.
function problemsOf(rows, own) {
  const line = (level, node, what, why) =>
    element("p", "problem", element("b", level, `${node.address} ${what}`), why ? `: ${why}` : "");
  const inState = (state) => rows.filter((node) => node.state === state);
  const lines = [
    ...inState("unreachable").map((node) => line("bad", node, "does not answer", node.problem)),
    ...inState("busy").map((node) => line("bad", node, "is busy", node.problem)),
    ...rows.filter(({missing}) => missing > 0)
        .map((node) => line("bad", node, `lacks ${format.amount(node.missing, wantedKind(own))}`)),
    ...inState("refuses").map((node) => line("warning", node, "refuses to report", node.problem)),
  ];
  const left = lines.splice(PROBLEMS_SHOWN).length;
  if (left > 0) lines.push(note(`The table marks ${format.count(left)} more.`));
  if (inState("refuses").length > 0) {
    lines.push(note("This node logs in with masteruser and masterauth, or else requirepass. That user needs +info."));
  }
  if (lines.length > 0) lines.push(note("The line at the top of the page judges only this node."));
  return lines;
}

function showSums(section, rows, {sums, migrating, own}) {
  const unowned = SLOTS - sum(rows, slotCount);
  const absent = rows.filter(({state}) => state !== "up");
  subtitle(section, [
    format.amount(rows.length, "node"),
    format.amount(rows.filter(({slots}) => slots.length > 0).length, "shard"),
    unowned > 0 && `${format.amount(unowned, "slot")} without an owner`,
    migrating.length > 0 && `${format.amount(migrating.length, "slot")} in migration`,
    rows.some(({migrates}) => migrates) && "keys of migrating slots may count twice",
    absent.length > 0 && `the sums leave out ${format.amount(absent.length, "node")}`,
  ].filter(Boolean).join(", "));
  const atLeast = absent.some(({slots}) => slots.length > 0) ? "≥\u00a0" : "";
  const hasRates = rows.some((node) => "operations" in node);
  const tiles = [
    ["keys", atLeast + format.count(sums.keys)],
    ["memory of masters", atLeast + format.bytes(sums.memory)],
    ["memory of all nodes", format.bytes(sums.memoryOfAll)],
    ["operations a second", hasRates ? format.rate(sums.operations) : "…"],
    ["errors a second", hasRates ? format.rate(sums.errors) : "…"],
    ["CPU, of one core", hasRates ? cpu(sums.cores) : "…"],
    ["clients", format.count(sums.clients)],
  ];
  if (own.wanted + own.wantedAsync + sums.missing > 0) {
    tiles.push([`missing ${wantedKind(own)}s`, badIf(sums.missing > 0, atLeast + format.count(sums.missing))]);
  }
  const tile = ([name, value]) => element("p", "", element("b", "", value), element("span", "faint", name));
  const strip = element("canvas");
  fill(section, element("div", "sums", ...tiles.map(tile)), strip,
       element("p", "ends", element("span", "", "slot 0"), element("span", "", format.count(SLOTS - 1))),
       ...problemsOf(rows, own));
  paintSlots(strip, rows, migrating);
}

function ownFacts({own, nodes}) {
  const addressOf = (id) => nodes.find((node) => node.id === id)?.address ?? id.slice(0, 8);
  return facts([
    ["replicas that a write waits for", format.count(own.wanted)],
    ["replicas that follow later", format.count(own.wantedAsync)],
    ["replies without a synchronous replica", badIf(own.unbacked > 0, format.count(own.unbacked))],
    ["has all that it acknowledged", badIf(!own.isCaughtUp, own.isCaughtUp ? "yes" : "no")],
    ...own.waitsFor.map((id) => ["to take over, it waits for", badIf(true, addressOf(id))]),
  ]);
}

function replicationTable({master, replicas}) {
  const rows = replicas.map((replica) => ({...replica, role: "replica"}));
  if (master) rows.unshift({...master, role: "master"});
  if (rows.length === 0) return note("This server has no replica and no cluster.");
  return table([
    {title: "server", classes: "text", cell: ({address}) => address},
    {title: "role", classes: "faint", cell: ({role}) => role},
    {title: "behind", classes: "number", cell: ({behind}) => format.bytes(behind)},
    {title: "state", cell: ({state}) => badIf(state !== "up", state)},
  ], rows);
}

export class ClusterView {
  constructor(root) {
    const add = (id, title, classes) => root.appendChild(Object.assign(panel(title, classes), {id, hidden: true}));
    this.sums = add("cluster-sums", "Cluster", "wide single");
    this.nodes = add("nodes", "Nodes", "wide single");
    this.own = add("own-node", "This node", "");
    this.group = add("group", "Failover group", "wide single");
    this.members = add("members", "Members", "wide single");
    this.replication = add("replication", "Replication", "");
    this.data = null;
  }

  async refresh() {
    this.data = await ask("cluster.json");
    const others = this.data.cluster?.nodes.slice(1) ?? [];
    if (others.length === 0 || others.some(({state}) => state !== "asking")) return;
    await new Promise((done) => setTimeout(done, FIRST_REPLIES_MS));
    this.data = await ask("cluster.json");
  }

  show() {
    if (this.data === null) return;
    const {cluster, group} = this.data;
    this.replication.hidden = Boolean(cluster) || Boolean(group && group.state !== "plain-replica");
    this.group.hidden = this.members.hidden = !group;
    if (group) showGroup(this.group, this.members, group);
    this.sums.hidden = this.nodes.hidden = !cluster;
    this.own.hidden = !cluster || cluster.own.wanted + cluster.own.wantedAsync + cluster.own.waitsFor.length === 0;
    if (!cluster) return fill(this.replication, replicationTable(this.data));
    const rows = arranged(cluster.nodes);
    showSums(this.sums, rows, cluster);
    fill(this.nodes, nodesTable(rows, this.data));
    fill(this.own, ownFacts(cluster));
  }
}
