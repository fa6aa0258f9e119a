// The panel of the archive: a time line of what can be restored, and the command that undoes each flush.

import {element, fill, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";

const FLUSHES_SHOWN = 10;
const dated = (time) => `${new Date(time).toLocaleDateString("sv")} ${format.clock(time)}`;
const forShell = (word) => /^[\w:/.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

function gapsBetween(spans) {
  const gaps = [];
  let covered = spans[0].to;
  for (const {from, to} of spans) {
    if (from - 1 > covered) gaps.push({from: covered, to: from});
    covered = Math.max(covered, to);
  }
  return gaps;
}

function timeLine(spans, gaps, flushes, now) {
  const [first, last] = [spans[0].from, Math.max(now, ...spans.map(({to}) => to))];
  const share = (time) => `${100 * time / Math.max(last - first, 1)}%`;
  const part = (kind, from, to) => {
    const made = element("span", kind);
    made.title = from === to ? `${kind} at ${dated(from)}` : `${kind} from ${dated(from)} to ${dated(to)}`;
    Object.assign(made.style, {left: share(from - first), width: share(to - from)});
    return made;
  };
  return element("div", "time-line",
    ...spans.map(({from, to}) => part("span", from, to)),
    ...gaps.map(({from, to}) => part("gap", from, to)),
    ...flushes.map(({time}) => part("flush", time, time)));
}

function undoing({point, db}, {url, scheme, port}) {
  const target = `${scheme}://${location.hostname}:${port}`;
  const words = ["cobnut", "--restore", url, "--until", point, ...db === null ? [] : ["--db", String(db)],
                 "--into", target, "--dry-run"];
  return element("code", "", words.map(forShell).join(" "));
}

export function showArchive(section, archive, now) {
  subtitle(section, archive.state);
  if (archive.state === "off") return fill(section, note("There is no archive: archive-url is not set."));
  const spans = [...archive.spans].sort((a, b) => a.from - b.from);
  if (spans.length === 0) return fill(section, note(archive.error || "Only a master that archives shows its points."));
  const gaps = gapsBetween(spans);
  const flushes = [...archive.flushes].sort((a, b) => b.time - a.time);
  subtitle(section, `${archive.state}; from ${dated(spans[0].from)}, with ${format.amount(gaps.length, "gap")}`);
  const columns = [
    {title: "flush", classes: "", cell: ({time}) => dated(time)},
    {title: "database", classes: "faint extra", cell: ({db}) => db === null ? "all" : String(db)},
    {title: "to undo it, run this, and then again without --dry-run", classes: "wraps",
     cell: (flush) => undoing(flush, archive)},
  ];
  fill(section, timeLine(spans, gaps, flushes, now),
    flushes.length > 0 ? table(columns, flushes.slice(0, FLUSHES_SHOWN)) : note("The archive has no flush."));
}
