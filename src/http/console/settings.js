// The view of settings: each one that is not a default, with its origin, and the nodes that have other ones.

import {element, fill, note, panel, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {ask} from "./samples.js";

const ORIGINS = {
  flag: "a flag",
  implied: "implied by other settings",
  kept: "a command; kept",
  shared: "a command; shared by the group",
  runtime: "not kept: a restart undoes it",
};

function originOf({origin, problem}) {
  const text = (ORIGINS[origin] ?? origin) + (problem ? `, but ${problem}` : "");
  return element("span", problem || origin === "runtime" ? "warning" : "", text);
}

const COLUMNS = [
  {title: "kind", classes: "faint extra", cell: ({kind}) => kind},
  {title: "setting", classes: "text", cell: ({name}) => name},
  {title: "value", classes: "wraps", cell: ({value}) => element("code", "", value)},
  {title: "origin", classes: "wraps", cell: originOf},
];

const NODE_COLUMNS = [
  {title: "node", classes: "text", cell: ({address}) => address},
  {title: "differs in", classes: "wraps", cell: ({differences}) => element("span", "warning", differences.join(", "))},
];

export class SettingsView {
  constructor(root) {
    this.nodes = root.appendChild(panel("Nodes that differ from this one", "wide single differing"));
    this.list = root.appendChild(panel("Settings that are not defaults", "wide single settings"));
    this.nodes.hidden = true;
  }

  async refresh() {
    [this.own, this.others] = await Promise.all([ask("settings.json"), ask("cluster.json")]);
  }

  show() {
    const {keeps, settings} = this.own;
    subtitle(this.list, `${format.amount(settings.length, "setting")}; keep-settings ${keeps ? "yes" : "no"}`);
    fill(this.list, settings.length > 0 ? table(COLUMNS, settings)
      : note("A user sees options with CONFIG GET, users with ACL LIST, and maps with MAP.GET."));
    const nodes = this.others.group?.peers ?? this.others.cluster?.nodes;
    this.nodes.hidden = !nodes;
    const differing = nodes?.filter(({differences}) => differences?.length > 0) ?? [];
    fill(this.nodes, differing.length > 0 ? table(NODE_COLUMNS, differing) : note("No node is known to differ."));
  }
}
