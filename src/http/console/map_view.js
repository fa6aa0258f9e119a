// The view of maps: the tables of all maps, or with `name` in the link, one map with its plots and its settings.

import {element, facts, fill, note, panel, subtitle, Trail} from "./dom.js";
import {MapTables} from "./maps.js";
import {Plot} from "./plot.js";
import {hits, mapRefusals, mapSize, mapStore, removals} from "./plots.js";
import {Timeline, ask} from "./samples.js";

// The plots of a map share their painters with those of the server, which know these names.
const asServerSample = (sample) => ({
  ...sample, keyspace_hits: sample.hits, keyspace_misses: sample.misses,
  evicted_keys: sample.evicted, expired_keys: sample.expired,
});

function settingsList(heading, settings) {
  const label = ({name, doc}) => Object.assign(element("span", "", name), {title: doc});
  const pairs = settings.map((setting) => [label(setting), element("code", "", setting.value)]);
  return element("div", "", element("h3", "", heading), pairs.length > 0 ? facts(pairs) : note("None."));
}

function showSettings(section, settings) {
  subtitle(section, settings ? "hover over a name for its meaning" : "");
  if (!settings) return fill(section, note("Only a user who may run MAP.GET sees the settings."));
  fill(section, settingsList("Set for this map", settings.filter(({isDefault}) => !isDefault)),
       settingsList("Defaults", settings.filter(({isDefault, value}) => isDefault && value !== "")));
}

export class MapsView {
  constructor(root) {
    this.trail = new Trail(root, "maps", "Maps");
    this.plotRow = root.appendChild(element("div", "wide row"));
    this.plots = {
      size: new Plot(this.plotRow, mapSize, "Size", ""),
      hits: new Plot(this.plotRow, hits, "Hit ratio", ""),
      removals: new Plot(this.plotRow, removals, "Evicted and expired", "keys a second"),
      refusals: new Plot(this.plotRow, mapRefusals, "Refused writes", "a second"),
      store: new Plot(this.plotRow, mapStore, "Store", "keys a second"),
    };
    this.tables = new MapTables(root);
    this.settings = root.appendChild(panel("Settings", "wide settings"));
    this.plotRow.hidden = this.settings.hidden = true;
    this.detail = null;  // the last answer of map.json
  }

  get hasPlots() {
    return !this.plotRow.hidden;
  }

  async refresh(params, now, spanMinutes) {
    this.detail = params.has("name") ? await ask(`map.json?name=${encodeURIComponent(params.get("name"))}`) : null;
    if (this.detail === null) return;
    const query = `&map=${this.detail.id}`;
    if (this.timeline?.query !== query) this.timeline = new Timeline(query);
    await this.timeline.refresh(now, spanMinutes);
  }

  show(params, now) {
    const name = params.get("name");
    this.map = this.detail && now.maps.find((map) => map.name === name);
    this.trail.show(name, this.map ? "" : "This server has no such map.");
    this.plotRow.hidden = this.settings.hidden = !this.map;
    this.tables.show(now, name);
    if (!this.map) return;
    this.plots.refusals.section.hidden = this.map.refused === 0;
    this.plots.store.section.hidden = !("store_up" in this.map);
    showSettings(this.settings, this.detail.settings);
  }

  draw(frame) {
    if (!this.map) return;
    const samples = this.timeline.between(frame.from, frame.to).map(asServerSample);
    for (const plot of Object.values(this.plots)) plot.draw({...frame, samples, map: this.map});
  }
}
