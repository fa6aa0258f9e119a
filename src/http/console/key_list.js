// The key browser: the keys of a database that match a pattern, a page at a time.

import {element, fill, note, panel, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {STATE_TEXTS, keyLink, linkText} from "./key_links.js";
import {ask} from "./samples.js";

const PAGE_KEYS = 50;
const REQUESTS_MAX = 3;  // of one refresh

const control = (tag, properties, ...children) => Object.assign(element(tag, "", ...children), properties);
const button = (text, onclick) => control("button", {type: "button", onclick}, text);

// The parameters of a link that name the page.
const pageOf = (params) =>
  Object.fromEntries(["db", "match", "cursor"].map((name) => [name, params.get(name)]).filter(([, value]) => value));

export class KeyList {
  constructor() {
    this.database = control("select", {ariaLabel: "Database", onchange: () => this.find()});
    this.pattern = control("input", {
      ariaLabel: "Pattern or name", placeholder: "user:* or a name", spellcheck: false, autocapitalize: "off",
      onkeydown: ({key}) => key === "Enter" && this.find(),
    });
    this.first = button("First page", () => this.go({...this.wanted, cursor: ""}));
    this.next = button("Next page", () => this.go({...this.wanted, cursor: this.page.cursor}));
    this.pager = element("div", "key-controls pager", this.first, this.next);
    this.pager.hidden = true;
    this.section = panel("Keys", "key-list");
    this.section.querySelector("h2").after(
      element("div", "key-controls", this.database, this.pattern, button("Find", () => this.find())));
    this.section.append(this.pager);
    this.databases = [];
  }

  // A name without wildcards needs no scan.
  find() {
    const db = this.database.value, text = this.pattern.value;
    this.go(/^[^*?[]+$/.test(text) ? {db, key: text.replaceAll("%", "%25")} : {db, match: text});
  }

  go(params) {
    this.id = null;  // the same link is scanned again
    location.hash = `keys?${new URLSearchParams(Object.entries(params).filter(([, value]) => value))}`;
  }

  get isScanning() {
    return this.page.cursor !== null && this.page.keys.length < PAGE_KEYS;
  }

  // `session` changes when the keys that were listed must go.
  async refresh(params, session) {
    const wanted = {db: "0", ...pageOf(params)};
    const id = JSON.stringify([wanted, session]);
    if (id !== this.id) {
      if (wanted.match !== this.wanted?.match) this.pattern.value = wanted.match ?? "";
      Object.assign(this, {id, wanted, page: {keys: [], cursor: wanted.cursor ?? 0, progress: 0}});
      this.showDatabases();
      this.section.querySelector(".scrolls")?.scrollTo(0, 0);
    }
    for (let i = 0; i < REQUESTS_MAX && this.isScanning; i++) {
      const {keys, databases, ...rest} =
        await ask(`browse.json?${new URLSearchParams({...wanted, cursor: this.page.cursor})}`);
      this.page = {...this.page, ...rest, time: Date.now(), keys: [...this.page.keys, ...keys]};
      if (databases) this.showDatabases(databases);
      if (rest.state === "throttled" || rest.state === "loading") break;
    }
  }

  showDatabases(databases = this.databases) {
    this.databases = databases;
    const chosen = Number(this.wanted.db) || 0;
    const all = [...new Map([[0, 0], [chosen, 0], ...databases])].sort(([a], [b]) => a - b);
    this.database.replaceChildren(...all.map(([db, keys]) =>
      control("option", {value: db, selected: db === chosen}, `db ${db}${keys ? ` (${format.short(keys)})` : ""}`)));
  }

  show(params) {
    const {keys, cursor, progress, state, readsAll, time} = this.page;
    const isOnlyPage = !this.wanted.cursor && cursor === null;
    this.pager.hidden = isOnlyPage;
    this.first.disabled = !this.wanted.cursor;
    this.next.disabled = cursor === null || this.isScanning;
    subtitle(this.section, `of this node${readsAll === false ? " that you may read" : ""}: ` +
      `${keys.length} listed at ${format.clock(time)}${isOnlyPage ? "" : `, ${format.percent(progress)} scanned`}`);
    const remarks = this.isScanning ? [note(STATE_TEXTS[state] ?? "Scanning at a pace that spares the server.")] : [];
    if (keys.length === 0)
      return fill(this.section, remarks[0] ?? note(isOnlyPage ? "No key matches." : "No more keys match."));
    const isOpen = (key) => params.has("key") && linkText(key) === params.get("key");
    const nameCell = (key) => element(isOpen(key) ? "b" : "span", "", keyLink(key, this.wanted));
    fill(this.section, table([
      {title: "key", classes: "text", cell: nameCell},
      {title: "type", classes: "faint", cell: ({type, isCold}) => isCold ? `${type}, cold` : type},
      {title: "TTL", classes: "number", cell: ({ttlMs}) => ttlMs === null ? "" : format.span(ttlMs / 1000)},
    ], keys.sort((a, b) => a.name.localeCompare(b.name, "en", {numeric: true}))), ...remarks);
  }
}
