// The view of keys: the browser, one key, and the hottest and the biggest keys.

import {BiggestKeys} from "./biggest.js";
import {element, link, panel} from "./dom.js";
import {showHottest} from "./hottest.js";
import {showKey} from "./key_details.js";
import {PacedRequest, keyRequest} from "./key_links.js";
import {KeyList} from "./key_list.js";
import {ask} from "./samples.js";

export class KeysView {
  constructor(root) {
    this.list = new KeyList();
    this.biggest = new BiggestKeys();
    this.key = new PacedRequest();
    this.details = Object.assign(panel("Key", "key-details"), {hidden: true});
    this.close = this.details.querySelector("h2").appendChild(element("a", "close", "Close"));
    this.hottestPanel = panel("Hottest keys", "hottest");
    root.append(this.list.section, this.details, this.hottestPanel, this.biggest.section);
    this.shownKey = null;
  }

  async refresh(params, now) {
    this.hottest = await ask("hottest.json");
    // The lists begin again after a restart of the server, and after a change of the user's permissions.
    const session = `${now.server.run} ${this.hottest.rules}`;
    await this.list.refresh(params, session);
    await this.biggest.refresh(session);
    if (params.has("key")) await this.key.refresh(keyRequest(params), session);
  }

  show(params) {
    const key = params.get("key");
    this.list.show(params);
    showHottest(this.hottestPanel, this.hottest);
    this.details.hidden = key === null;
    this.hottestPanel.className = key === null ? "hottest" : "hottest wide single";
    if (key !== null) {
      this.close.href = link("keys", this.list.wanted).href;
      showKey(this.details, this.key, params);
      if (key !== this.shownKey) this.details.querySelector("h2").scrollIntoView({block: "nearest"});
    }
    this.shownKey = key;
  }
}
