// The view of search indexes: all of them, or with `name` in the link, one with its schema and its last error.
// An index has the metrics of metrics/search_index_stats.h.

import {badIf, element, facts, fill, link, note, panel, subtitle, table, Trail} from "./dom.js";
import * as format from "./format.js";
import {ask} from "./samples.js";

const code = (text) => element("code", "", text);

const COLUMNS = [
  {title: "index", classes: "text", cell: ({name, backfilling}) =>
    element("span", "", link("search", {name}, name), backfilling ? " (backfilling)" : "")},
  {title: "documents", classes: "number", cell: ({documents}) => format.count(documents)},
  {title: "memory", classes: "number", cell: ({bytes}) => format.bytes(bytes)},
  {title: "failures", classes: "number", cell: ({failures}) => badIf(failures > 0, format.count(failures))},
  {title: "queue", classes: "number faint extra", cell: ({queue_bytes}) => format.bytes(queue_bytes)},
  {title: "vectors to link", classes: "number faint extra", cell: ({tail_vectors}) => format.count(tail_vectors)},
];

const FIELD_COLUMNS = [
  {title: "field", classes: "text", cell: ({name, identifier}) =>
    element("span", "", name, identifier === name ? "" : element("small", "", identifier))},
  {title: "type", cell: ({type}) => type},
  {title: "options", classes: "faint wraps", cell: ({options}) => options},
];

function showSchema(section, schema) {
  subtitle(section, schema ? format.amount(schema.fields.length, "field") : "");
  if (!schema)
    return fill(section, note("Only a user who may run FT.INFO on this index sees its schema and its errors."));
  const {on, prefixes, filter, language, fields} = schema;
  fill(section, facts([
    ["key type", on],
    ["prefixes", prefixes.includes("") ? "all keys" : code(prefixes.join("\n"))],
    ...filter ? [["filter", code(filter)]] : [],
    ["language", language],
  ]), table(FIELD_COLUMNS, fields));
}

function showLastError(section, error) {
  if (!error) return fill(section, note("This index has had no error on this node."));
  fill(section, facts([["error", badIf(true, error.text)], ...error.key === "" ? [] : [["key", code(error.key)]]]));
}

export class SearchView {
  constructor(root) {
    this.trail = new Trail(root, "search", "Search indexes");
    this.list = root.appendChild(panel("Documents and memory", "wide single indexes"));
    this.schema = root.appendChild(panel("Schema", "schema"));
    this.error = root.appendChild(panel("Last error", "last-error"));
    this.schema.hidden = this.error.hidden = true;
    this.detail = null;  // the last answer of index.json
  }

  async refresh(params) {
    this.detail = params.has("name") ? await ask(`index.json?name=${encodeURIComponent(params.get("name"))}`) : null;
  }

  show(params, {indexes}) {
    const {detail} = this;
    const name = params.get("name");
    const rows = indexes.filter((index) => name === null || index.name === name);
    this.trail.show(name, detail ? "" : "This server has no such index.");
    this.list.hidden = name !== null && rows.length === 0;
    subtitle(this.list, rows.length > 0 ? "on this node" : "");
    fill(this.list, rows.length > 0 ? table(COLUMNS, rows) : note("This server has no index. FT.CREATE makes one."));
    this.schema.hidden = !detail;
    this.error.hidden = !detail?.schema;
    if (!detail) return;
    showSchema(this.schema, detail.schema);
    showLastError(this.error, detail.error);
  }
}
