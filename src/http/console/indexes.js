// The panel of search indexes. An index has the figures of metrics/index_facts.h.

import {fill, table} from "./dom.js";
import * as format from "./format.js";

const COLUMNS = [
  {title: "index", classes: "text", cell: ({name, backfilling}) => backfilling ? `${name} (backfilling)` : name},
  {title: "documents", classes: "number", cell: ({documents}) => format.count(documents)},
  {title: "memory", classes: "number", cell: ({bytes}) => format.bytes(bytes)},
  {title: "failures", classes: "number", cell: ({failures}) => format.count(failures)},
  {title: "queue", classes: "number faint extra", cell: ({queue_bytes}) => format.bytes(queue_bytes)},
  {title: "vectors to link", classes: "number faint extra", cell: ({tail_vectors}) => format.count(tail_vectors)},
];

export function showIndexes(section, {indexes}) {
  section.hidden = indexes.length === 0;
  fill(section, table(COLUMNS, indexes));
}
