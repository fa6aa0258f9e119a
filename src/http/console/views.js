// The views that consist of the server's own plots and tables. main.js says what a view is.

import {showArchive} from "./archive.js";
import {showCurves} from "./curves.js";
import {link, panel} from "./dom.js";
import {showMapSummary} from "./maps.js";
import {Plot} from "./plot.js";
import * as painters from "./plots.js";
import {ask} from "./samples.js";
import {showClients, showShortClients, showSlowCommands} from "./tables.js";
import {showTier} from "./tier.js";

// The title and the subtitle of each plot, by the name of its painter.
const TITLES = {
  operations: ["Operations", "a second"],
  latency: ["Latency", "from arrival to reply"],
  latencyParts: ["Parts of the latency", "mean of a request"],
  execution: ["Execution", "of a command, without waits"],
  errors: ["Errors", "replies a second"],
  waiting: ["Waiting requests", "for a second or longer"],
  cpu: ["CPU", "100 % is one core"],
  network: ["Network", "bytes a second"],
  memory: ["Memory", ""],
  hits: ["Hit ratio", ""],
  removals: ["Evicted and expired", "keys a second"],
  aof: ["AOF and disk", ""],
  clients: ["Clients", ""],
};

class PlotsView {
  constructor(root, names) {
    this.plots = Object.fromEntries(names.map((name) => [name, new Plot(root, painters[name], ...TITLES[name])]));
  }

  draw(frame) {
    for (const plot of Object.values(this.plots)) plot.draw(frame);
  }
}

export class Overview extends PlotsView {
  constructor(root) {
    super(root, ["operations", "latency", "hits", "memory", "errors", "cpu"]);
    this.maps = root.appendChild(panel(link("maps", {}, "Maps"), "map-summary"));
    this.maps.hidden = true;
  }

  // Maps take the place of the last plot.
  show(params, {maps}) {
    this.maps.hidden = maps.length === 0;
    this.plots.cpu.section.hidden = maps.length > 0;
    showMapSummary(this.maps, maps);
  }
}

export class TrafficView extends PlotsView {
  constructor(root) {
    super(root, ["operations", "latency", "latencyParts", "execution", "errors", "waiting", "cpu", "network"]);
  }
}

export class MemoryView extends PlotsView {
  constructor(root) {
    super(root, ["memory", "hits", "removals"]);
    this.curves = root.appendChild(panel("Hit ratio over memory", "wide curves"));
  }

  show(params, now) {
    showCurves(this.curves, now);
  }
}

export class DiskView extends PlotsView {
  constructor(root) {
    super(root, ["aof"]);
    this.tier = root.appendChild(panel("Tier", "tier"));
    this.archive = root.appendChild(panel("Archive", "wide single archive"));
  }

  async refresh() {
    this.points = await ask("archive.json");
  }

  show(params, now, recent) {
    showTier(this.tier, now, recent);
    showArchive(this.archive, this.points, now.time);
  }
}

export class ClientsView extends PlotsView {
  constructor(root) {
    super(root, ["clients"]);
    this.slow = root.appendChild(panel("Slow commands", "slow"));
    this.short = root.appendChild(panel("Short connections", "short"));
  }

  show(params, now) {
    showClients(this.plots.clients.section, now);
    showSlowCommands(this.slow, now);
    showShortClients(this.short, now);
  }
}
