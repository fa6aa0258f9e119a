// The tables of maps. A map has the metrics of metrics/map_metrics.cc, under their names there.

import {badIf, element, fill, link, meter, note, panel, subtitle, table} from "./dom.js";
import * as format from "./format.js";

const DIFFER = "The maps of this replica differ from its master's, so a failover would change how keys behave. " +
               "Compare MAP.LIST and MAP.GET on both.";
const ASK_STORE = "MAP.STORE shows a store's last error, and the keys that are dead-lettered.";
const NO_MAP = "This server has no map. MAP.SET gives the keys of a prefix their own rules.";
const NO_STREAM = "A map has no change stream, so its keys last at most max-stale. MAP.STORE shows the cause.";
const NOT_WHOLE = "Queries over a mirror wait or fail until it is whole. MAP.STORE shows what holds it up.";

export const linkToMap = ({name, isSum}) => isSum ? name : link("maps", {name}, name);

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
const badIfAny = (count) => badIf(count > 0, format.short(count));

function subtitleOf({keys_to_sort}) {
  if (keys_to_sort > 0) return `${format.amount(keys_to_sort, "key")} still to be sorted into them`;
  return "counted since the start or CONFIG RESETSTAT";
}

const COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "size", classes: "number", cell: sizeOf},
  {title: "", classes: "extra", cell: meterOf},
  {title: "keys", classes: "number faint extra", cell: ({keys}) => format.short(keys)},
  {title: "hits", classes: "number", cell: hitRatioOf},
  {title: "evicted", classes: "number", cell: ({evicted}) => format.short(evicted)},
  {title: "expired", classes: "number extra", cell: ({expired}) => format.short(expired)},
  {title: "refused", classes: "number extra", cell: ({refused}) => badIfAny(refused)},
];

function stateOf({store_up, store_fenced, store_held_up}) {
  const state = store_fenced ? "fenced" : !store_up ? "unreachable" : store_held_up ? "held up" : "up";
  return badIf(state !== "up", state);
}

const outboxOf = ({outbox_keys, outbox_bytes}) =>
    outbox_keys > 0 ? `${format.amount(outbox_keys, "key")}, ${format.bytes(outbox_bytes)}` : "empty";

const STORE_COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "state", classes: "number", cell: stateOf},
  {title: "loads", classes: "number extra", cell: ({store_loads}) => format.short(store_loads)},
  {title: "written", classes: "number extra", cell: ({store_rows_written}) => format.short(store_rows_written)},
  {title: "refused", classes: "number extra", cell: ({store_rows_refused}) => badIfAny(store_rows_refused)},
  {title: "outbox", classes: "number", cell: outboxOf},
  {title: "dead-lettered", classes: "number", cell: ({outbox_set_aside}) => badIfAny(outbox_set_aside)},
];

function storesOf(maps) {
  const stores = maps.filter((map) => "store_up" in map);
  if (stores.length === 0) return [];
  const needsHelp = stores.some((map) => !map.store_up || map.store_fenced || map.store_held_up ||
                                         map.store_lacks_writers_table || map.outbox_set_aside > 0);
  return [table(STORE_COLUMNS, stores), ...needsHelp ? [note(ASK_STORE)] : []];
}

const streamOf = ({store_following}) => store_following ? "up" : element("span", "bad", "none");

const FOLLOW_COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "change stream", classes: "number", cell: streamOf},
  {title: "stale", classes: "number", cell: ({store_stale_ms}) => `≤ ${format.count(store_stale_ms)} ms`},
  {title: "invalidations", classes: "number extra", cell: (map) => format.short(map.store_invalidations)},
  {title: "resets", classes: "number", cell: ({store_resets}) => format.short(store_resets)},
  {title: "last reset", classes: "faint extra", cell: ({last_reset}) => last_reset},
];

// Only a master follows.
function followersOf(maps, {role}) {
  const rows = maps.filter((map) => "store_following" in map);
  if (rows.length === 0 || role !== "master") return [];
  const warning = rows.every((map) => map.store_following) ? [] : [element("p", "notice", NO_STREAM)];
  return [...warning, table(FOLLOW_COLUMNS, rows)];
}

const MIRROR_COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "state", classes: "number", cell: ({mirror}) => badIf(mirror !== "whole" && mirror !== "filling", mirror)},
  {title: "keys compared", classes: "number extra", cell: ({mirror_compared}) => format.short(mirror_compared)},
  {title: "rows scanned", classes: "number", cell: ({mirror_scanned}) => format.short(mirror_scanned)},
  {title: "pending", classes: "number", cell: ({mirror_pending}) => format.short(mirror_pending)},
];

function mirrorsOf(maps) {
  const rows = maps.filter((map) => "mirror_whole" in map);
  if (rows.length === 0) return [];
  return [table(MIRROR_COLUMNS, rows), ...rows.every((map) => map.mirror_whole) ? [] : [note(NOT_WHOLE)]];
}

const COMPRESSION_COLUMNS = [
  {title: "map", classes: "text", cell: linkToMap},
  {title: "values", classes: "number extra", cell: ({compressed_values}) => format.short(compressed_values)},
  {title: "size", classes: "number", cell: ({compressed_bytes}) => format.bytes(compressed_bytes)},
  {title: "ratio", classes: "number", cell: (map) => format.factor(map.compression_ratio_percent / 100)},
  {title: "saved", classes: "number", cell: ({compression_saved_bytes}) => format.bytes(compression_saved_bytes)},
  {title: "dictionaries", classes: "number faint extra", cell: (map) => format.count(map.compression_dictionaries)},
];

// `all` has the sums of the server, or is null. It gets a row if keys outside of maps have a dictionary.
function compressionOf(maps, all) {
  const rows = maps.filter((map) => "compressed_values" in map);
  const ofMaps = rows.reduce((sum, map) => sum + map.compression_dictionaries, 0);
  if (all?.compression_dictionaries > ofMaps) rows.push({...all, isSum: true});
  return rows.length === 0 ? [] : [table(COMPRESSION_COLUMNS, rows)];
}

export class MapTables {
  constructor(root) {
    const add = (title, name) => Object.assign(root.appendChild(panel(title, `wide single ${name}`)), {hidden: true});
    this.sizes = add("Size and use", "maps");
    this.stores = add("Stores", "stores");
    this.followers = add("Followed changes", "followers");
    this.mirrors = add("Mirrors", "mirrors");
    this.compression = add("Compression", "compression");
  }

  // Shows the map with this name, or all maps for null.
  show({maps: all, mapsDiffer, compression, server}, name) {
    const showIfAny = (section, children) => {
      section.hidden = children.length === 0;
      fill(section, ...children);
    };
    const maps = all.filter((map) => name === null || map.name === name);
    const none = name === null ? [note(NO_MAP)] : [];
    subtitle(this.sizes, maps.length > 0 ? subtitleOf(maps[0]) : "");
    showIfAny(this.sizes, [...mapsDiffer ? [element("p", "notice", DIFFER)] : [],
                           ...maps.length > 0 ? [table(COLUMNS, maps)] : none]);
    showIfAny(this.stores, storesOf(maps));
    showIfAny(this.followers, followersOf(maps, server));
    showIfAny(this.mirrors, mirrorsOf(maps));
    showIfAny(this.compression, compressionOf(maps, name === null ? compression : null));
  }
}

export function showMapSummary(section, maps) {
  const [name, size, share, , hits] = COLUMNS;
  fill(section, table([name, size, share, hits], maps));
}
