// The panel of the tier: its state, the work of its disk, and the cold values of each map.

import {badIf, fill, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {linkToMap} from "./maps.js";
import {sum} from "./samples.js";

const rateOf = (samples, series) => sum(samples, (sample) => sample[series]) / Math.max(samples.length, 1);
const rateCell = (series, write) => ({samples}) => `${write(rateOf(samples, series))}/s`;

function latencyOf({samples}) {
  const reads = rateOf(samples, "tier_reads");
  return reads > 0 ? format.nanoseconds(1000 * rateOf(samples, "tier_read_usec") / reads) : "–";
}

const COLUMNS = [
  {title: "state", classes: "text", cell: ({state}) => badIf(state !== "ok", state)},
  {title: "reads", classes: "number", cell: rateCell("tier_reads", format.rate)},
  {title: "in place", classes: "number faint extra", cell: rateCell("tier_reads_in_place", format.rate)},
  {title: "mean read", classes: "number", cell: latencyOf},
  {title: "written", classes: "number", cell: rateCell("tier_written_bytes", format.bytes)},
  {title: "copied", classes: "number faint extra", cell: rateCell("tier_copied_bytes", format.bytes)},
  {title: "errors", classes: "number", cell: ({errors}) => badIf(errors > 0, format.short(errors))},
];

const MAP_COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "cold keys", classes: "number", cell: (map) => `${format.short(map.cold_keys)} of ${format.short(map.keys)}`},
  {title: "cold values", classes: "number", cell: ({cold_bytes}) => format.bytes(cold_bytes)},
  {title: "in memory", classes: "number faint extra", cell: ({tierable_bytes}) => format.bytes(tierable_bytes)},
];

// The rates are the means of `samples`.
export function showTier(section, {tier, maps}, samples) {
  subtitle(section, "");
  if (tier === null) return fill(section, note("All values are in memory: tier-dir is not set."));
  const tiered = maps.filter((map) => "cold_keys" in map);
  const used = `${format.bytes(tier.live)} of ${format.bytes(tier.size)}`;
  subtitle(section, `${format.amount(tier.keys, "cold key")}, ${used}`);
  fill(section, table(COLUMNS, [{...tier, samples}]), ...tiered.length > 0 ? [table(MAP_COLUMNS, tiered)] : []);
}
