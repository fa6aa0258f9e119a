// The panel of one key: its metadata, and the beginning of its value.

import {element, facts, fill, link, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {STATE_TEXTS} from "./key_links.js";

const NO_PREVIEW = {
  off: "Values are hidden. The option http-console-values shows them.",
  forbidden: "Your user may not run the command that reads this value.",
  cold: "The value is cold, and the console does not read it from the tier.",
};
const UNITS = {string: "byte", list: "element", set: "member", zset: "member", hash: "field"};

function storageText({coldBytes, compressedBytes}) {
  if (coldBytes !== null) return `cold, ${format.bytes(coldBytes)} in the tier`;
  return `in memory, ${compressedBytes === null ? "not compressed" : `compressed to ${format.bytes(compressedBytes)}`}`;
}

function lengthText({type, length}) {
  return type in UNITS ? format.amount(length, UNITS[type]) : format.count(length);
}

function metadata(key, params) {
  const {ttlMs, map, stream} = key;
  return [
    ["type", key.type],
    ["encoding", key.encoding],
    key.length !== null && ["length", lengthText(key)],
    ["memory", format.bytes(key.bytes)],
    ["value", storageText(key)],
    ["TTL", ttlMs === null ? "none" : format.span(ttlMs / 1000) + (key.isMapTtl ? ", set by a map" : "")],
    ["map", map === null ? "none" : link("maps", {name: map}, element("code", "", map))],
    stream && ["groups", link("streams", {db: params.get("db") ?? 0, key: params.get("key")},
                              format.amount(stream.groupCount, "consumer group"))],
  ].filter(Boolean);
}

function slotFacts({number, owner, host = "", port}) {
  const address = `${host.includes(":") ? `[${host}]` : host}:${port}`;
  const text = {nobody: "no node", myself: "this node", master: `${address}, this node's master`, other: address};
  return [["slot", String(number)], ["owner", link("cluster", {}, text[owner])]];
}

function previewOf({type, preview, noPreview}) {
  if (!preview) return [note(NO_PREVIEW[noPreview])];
  const {columns, rows, hasMore} = preview;
  if (type === "string") return [element("div", "scrolls string-value", element("code", "", rows[0][0]))];
  const part = type === "stream" ? "the newest entries are" : "a part of the value is";
  return [table(columns.map((title, i) => ({title, classes: "text", cell: (row) => row[i]})), rows),
          ...hasMore ? [note(`Only ${part} shown.`)] : []];
}

export function showKey(section, {answer: key, isStale}, params) {
  const exists = key.state === "ok";
  subtitle(section, isStale ? "waiting for a busy lock stripe" : "");
  fill(section, element("code", "key-name", key.name || "(empty name)"),
       facts([...exists ? metadata(key, params) : [], ...key.slot ? slotFacts(key.slot) : []]),
       ...exists ? previewOf(key) : [note(STATE_TEXTS[key.state])]);
}
