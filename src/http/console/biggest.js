// The biggest keys, and the memory of each prefix. The server scans only while the page keeps asking.

import {element, fill, meter, note, panel, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {keyLink} from "./key_links.js";
import {ask} from "./samples.js";

// The tree as rows. What no child accounts for gets a row of its own at the top level.
function prefixRows(prefix, path = "", depth = 0) {
  const rows = prefix.children.flatMap((child) => {
    const name = path + child.name;
    if (child.children[0]?.keys === child.keys) return prefixRows(child, name, depth);  // its child says it all
    return [{...child, name: "  ".repeat(depth) + name}, ...prefixRows(child, name, depth + 1)];
  });
  const rest = (field) => prefix.children.reduce((left, child) => left - child[field], prefix[field]);
  if (path === "" && rest("keys") > 0) rows.push({name: "(other keys)", keys: rest("keys"), bytes: rest("bytes")});
  return rows;
}

function progressText({state, scanned, expected, all}) {
  const seen = `${format.amount(all.keys, "key")} with ${format.bytes(all.bytes)}`;
  if (state === "runs") return `${format.count(scanned)} of about ${format.amount(expected, "key")}`;
  return {none: "", done: `of ${seen}`, "given up": `of the first ${seen}: the scan ended when nobody looked`}[state];
}

export class BiggestKeys {
  constructor() {
    this.section = panel("Biggest keys", "wide biggest");
    this.button = this.section.querySelector("h2").appendChild(element("button", "", "Scan"));
    this.progress = Object.assign(element("progress"), {hidden: true});
    this.section.querySelector("h2").after(this.progress);
    this.state = null;
    // If that fails, the first line of the page soon says why.
    this.button.addEventListener("click", () => ask("keys.json?start").then((scan) => this.show(scan), () => {}));
  }

  async refresh(session) {
    if (session !== this.session || this.state === "runs") this.show(await ask("keys.json"));
    this.session = session;
  }

  show(scan) {
    const {state, scanned, expected, largest, all} = scan;
    this.state = state;
    this.button.disabled = state === "runs";
    this.progress.hidden = state !== "runs";
    this.progress.value = scanned / Math.max(expected, 1);
    subtitle(this.section, progressText(scan));
    if (state === "none")
      return fill(this.section, note("The scan runs slowly in the background, and counts no key as used."));
    if (largest.length === 0) return fill(this.section, note(state === "runs" ? "Scanning." : "No key was found."));
    const size = {title: "size", classes: "number", cell: ({bytes}) => format.bytes(bytes)};
    fill(this.section, table([
      {title: "key", classes: "text", cell: (key) => keyLink(key)},
      {title: "type", classes: "faint", cell: ({type, db}) => db === 0 ? type : `${type}, db ${db}`},
      size,
      {title: "", classes: "extra", cell: ({bytes}) => meter(bytes / largest[0].bytes, "blue")},
    ], largest), table([
      {title: "prefix", classes: "text", cell: ({name}) => name},
      {title: "keys", classes: "number faint", cell: ({keys}) => format.count(keys)},
      size,
      {title: "", classes: "extra", cell: ({bytes}) => meter(bytes / all.bytes, "green")},
    ], prefixRows(all)));
  }
}
