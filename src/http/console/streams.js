// The view of streams: their consumer groups, and the consumers of one stream.

import {Trail, element, fill, link, note, panel, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {PacedRequest, STATE_TEXTS, keyLink, keyRequest, linkText} from "./key_links.js";

const idOf = (key) => `${key.db} ${linkText(key)}`;
const countColumn = (title, field, classes = "") =>
  ({title, classes: `number ${classes}`, cell: (row) => field in row ? format.count(row[field]) : ""});

function backlogOf({stream: {length, groups: [first]}}) {
  return first ? (first.lag === null ? length : first.lag) + first.pending : -1;
}

// Entries wait, and the group has no consumer to take them.
const isUnattended = ({lag, pending, consumerCount}) => consumerCount === 0 && (lag !== 0 || pending > 0);

function lagCell(row) {
  if (!("lag" in row)) return "";
  return element("span", isUnattended(row) ? "warning" : "", row.lag === null ? "unknown" : format.count(row.lag));
}

const GROUP_COLUMNS = [
  {title: "group", classes: "text", cell: ({name, remark}) => name ?? element("span", "faint", remark)},
  {title: "lag", classes: "number", cell: lagCell},
  countColumn("pending", "pending"),
  countColumn("consumers", "consumerCount"),
  {title: "last delivered", classes: "number faint extra", cell: ({lastId}) => lastId ?? ""},
];

function groupRows({groups, groupCount}) {
  if (groupCount === 0) return [{remark: "none"}];
  const more = groupCount - groups.length;
  return more > 0 ? [...groups, {remark: `${format.count(more)} more`}] : groups;
}

const legend = () => note("The lag counts the entries that a group has not read yet. " +
                          "Pending entries were delivered, but not acknowledged.");

export class StreamsView {
  constructor(root) {
    this.trail = new Trail(root, "streams", "Streams");
    this.groups = root.appendChild(panel("Consumer groups", "wide single stream-groups"));
    this.consumers = root.appendChild(panel("Consumers", "wide single stream-consumers"));
    this.consumers.hidden = true;
    this.request = new PacedRequest();
    this.streams = [];
  }

  refresh(params) {
    return this.request.refresh(params.has("key") ? keyRequest(params) : "streams.json");
  }

  show(params) {
    const {answer} = this.request;
    this.consumers.hidden = !answer.stream?.groupCount;
    this.trail.show(params.has("key") ? answer.name : null, "");
    if (params.has("key")) this.showOne(answer, params);
    else this.showAll(answer);
  }

  showAll({streams, state, round, scanned, expected, isFull}) {
    // A stream whose lock stripe was busy keeps its last numbers.
    const before = new Map(this.streams.map((key) => [idOf(key), key]));
    this.streams = streams.map((key) => key.stream ? key : before.get(idOf(key))).filter(Boolean)
      .sort((a, b) => backlogOf(b) - backlogOf(a) || a.name.localeCompare(b.name));
    const isFirstScan = state === "runs" && round === 1;
    const found = format.amount(streams.length, "stream");
    subtitle(this.groups, (isFull ? `of the ${found} with the largest backlog` : `of ${found}`) + " on this node" +
      (isFirstScan ? `, after ${format.count(scanned)} of about ${format.amount(expected, "key")}` : ""));
    if (this.streams.length === 0) {
      const none = streams.length > 0 ? STATE_TEXTS.busy : "There is no stream on which you may run XINFO GROUPS.";
      return fill(this.groups, note(isFirstScan ? "Scanning for streams." : none));
    }
    const rows = this.streams.flatMap((key) =>
      groupRows(key.stream).map((row, i) => i === 0 ? {...row, key, length: key.stream.length} : row));
    const name = (key) =>
      element("span", "", keyLink(key, {}, "streams"), element("span", "faint", key.db ? ` db ${key.db}` : ""));
    fill(this.groups, table([
      {title: "stream", classes: "text", cell: ({key}) => key ? name(key) : ""},
      countColumn("length", "length", "faint extra"),
      ...GROUP_COLUMNS,
    ], rows), legend());
  }

  showOne({state, type, stream}, params) {
    subtitle(this.groups, stream ? `of a stream of length ${format.count(stream.length)}` : "");
    if (!stream) {
      const other = type === "stream" ? "Your user may not run XINFO GROUPS on it." : "This key is not a stream.";
      return fill(this.groups, note(STATE_TEXTS[state] ?? other));
    }
    fill(this.groups, table(GROUP_COLUMNS, groupRows(stream)), legend(), note(link("keys", params, "Show the key")));
    const rows = stream.groups.flatMap(({name, consumers}) => consumers.map((each) => ({...each, group: name})));
    const all = stream.groups.reduce((total, group) => total + group.consumerCount, 0);
    subtitle(this.consumers, rows.length < all ? `${rows.length} of ${format.count(all)}` : "");
    if (rows.length === 0)
      return fill(this.consumers, note(all > 0 ? "Your user may not run XINFO CONSUMERS." : "There are none."));
    fill(this.consumers, table([
      {title: "group", classes: "text", cell: ({group}) => group},
      {title: "consumer", classes: "text", cell: ({name}) => name},
      countColumn("pending", "pending"),
      {title: "idle", classes: "number", cell: ({idleMs}) => format.span(idleMs / 1000)},
    ], rows));
  }
}
