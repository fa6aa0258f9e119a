// What the views of keys and streams share: links to keys, and requests that the server paces.

import {link} from "./dom.js";
import {ask} from "./samples.js";

const PAUSE_MAX_MS = 30000;

// The text that names a key in a link, as in key_names.h. null: the name is too long.
export const linkText = (key) => key.link === undefined ? key.name : key.link;

// `kept` has further parameters of the link.
export function keyLink(key, kept = {}, view = "keys") {
  const label = key.name || "(empty name)";
  return linkText(key) === null ? label : link(view, {...kept, db: key.db, key: linkText(key)}, label);
}

export const keyRequest = (params) =>
  `key.json?${new URLSearchParams({db: params.get("db") ?? 0, key: params.get("key")})}`;

// Repeats a request, but no sooner than its answer asks. While a lock stripe is busy, the last answer stays.
export class PacedRequest {
  async refresh(url, session) {
    const isSame = url === this.url && session === this.session;
    if (isSame && performance.now() < this.due) return;
    const fresh = await ask(url);
    this.isStale = fresh.state === "busy" && isSame;
    if (!this.isStale) this.answer = fresh;
    Object.assign(this, {url, session});
    this.due = performance.now() + Math.min(fresh.pauseMs, PAUSE_MAX_MS);
  }
}

export const STATE_TEXTS = {
  absent: "This node does not have the key. The console loads nothing from a store.",
  forbidden: "Your user may not read a key of this name.",
  busy: "Waiting for a busy lock stripe.",
  loading: "The server is loading its data.",
};
