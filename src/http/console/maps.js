// The panel of maps. A map has the figures of metrics/map_figures.cc, under their names there.

import {element, fill, meter, subtitle, table} from "./dom.js";
import * as format from "./format.js";

const DIFFER = "The maps of this replica differ from its master's, so a failover would change how keys behave. " +
               "Compare MAP.LIST and MAP.GET on both.";

// The size in the unit of the limit.
function sizeOf({keys, bytes, max_keys, max_bytes}) {
  if (max_keys > 0) return `${format.short(keys)} of ${format.short(max_keys)} keys`;
  return format.bytes(bytes) + (max_bytes > 0 ? ` of ${format.bytes(max_bytes)}` : ", no limit");
}

function meterOf({keys, bytes, max_keys, max_bytes, refused}) {
  if (max_keys + max_bytes === 0) return "";
  const share = Math.min(max_keys > 0 ? keys / max_keys : bytes / max_bytes, 1);
  return meter(share, share === 1 && refused > 0 ? "bad" : "blue");
}

const hitRatioOf = ({hits, misses}) => hits + misses > 0 ? format.percent(hits / (hits + misses)) : "–";
const refusedOf = ({refused}) => element("span", refused > 0 ? "bad" : "", format.short(refused));

function subtitleOf({keys_to_sort}) {
  if (keys_to_sort > 0) return `${format.amount(keys_to_sort, "key")} still to be sorted into them`;
  return "counted since the start or CONFIG RESETSTAT";
}

const COLUMNS = [
  {title: "map", classes: "text", cell: ({name}) => name},
  {title: "size", classes: "number", cell: sizeOf},
  {title: "", classes: "extra", cell: meterOf},
  {title: "keys", classes: "number faint extra", cell: ({keys}) => format.short(keys)},
  {title: "hits", classes: "number", cell: hitRatioOf},
  {title: "evicted", classes: "number", cell: ({evicted}) => format.short(evicted)},
  {title: "expired", classes: "number extra", cell: ({expired}) => format.short(expired)},
  {title: "refused", classes: "number extra", cell: refusedOf},
];

// A replica without maps shows the panel too, if its master has some.
export function showMaps(section, {maps, mapsDiffer}) {
  section.hidden = maps.length === 0 && !mapsDiffer;
  subtitle(section, maps.length > 0 ? subtitleOf(maps[0]) : "");
  fill(section, ...mapsDiffer ? [element("p", "notice", DIFFER)] : [],
       ...maps.length > 0 ? [table(COLUMNS, maps)] : []);
}
