// The panel of the hottest keys. The server samples them all the time.

import {fill, meter, note, subtitle, table} from "./dom.js";
import * as format from "./format.js";
import {keyLink} from "./key_links.js";

export function showHottest(section, {seconds, uses: all, keys}) {
  subtitle(section, keys.length === 0 ? "" : `estimated from samples of the last ${format.span(seconds)}`);
  if (keys.length === 0) return fill(section, note("No key stands out."));
  fill(section, table([
    {title: "key", classes: "text", cell: (key) => keyLink(key)},
    {title: "", classes: "faint", cell: ({db}) => db === 0 ? "" : `db ${db}`},
    {title: "uses a second", classes: "number", cell: ({uses}) => format.rate(uses / seconds)},
    {title: "share", classes: "number faint", cell: ({uses}) => format.percent(uses / all)},
    {title: "", classes: "extra", cell: ({uses}) => meter(uses / keys[0].uses, "pink")},
  ], keys));
}
