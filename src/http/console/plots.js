// What each plot shows. A function has the name of its panel, draws, and returns the entries of its legend.

import * as format from "./format.js";
import {roundUp} from "./plot.js";
import {hitRatio, most, percentile, rowStart, sum} from "./samples.js";

const COMMAND_COLOURS = ["blue", "orange", "green", "purple", "pink"];
const TROUBLE_COLOURS = ["bad", "orange", "purple", "pink", "blue"];
const HARMLESS_ERRORS = {"client errors": "grey", "redirects": "pale"};  // these kinds are no outage

const entry = (label, colour, write, value) => ({label, colour, format: write, value});
const lineEntry = (...parts) => ({...entry(...parts), isLine: true});
const highestStack = (samples, entries) => most(samples, (sample) => sum(entries, ({value}) => value(sample)));

// Returns a function that gives entries for the largest series in a Map of the samples, as many as there are colours.
// A series keeps its colour for as long as it is among them.
function largestOf(field, colours, labelOf = String) {
  let coloured = [];
  return (samples, except = []) => {
    const totals = new Map();
    for (const sample of samples)
      for (const [name, rate] of sample[field]) totals.set(name, (totals.get(name) ?? 0) + rate * sample.seconds);
    for (const name of except) totals.delete(name);
    const names = [...totals.keys()].sort((a, b) => totals.get(b) - totals.get(a)).slice(0, colours.length);
    const newcomers = names.filter((name) => !coloured.includes(name));
    coloured = colours.map((_, i) => names.includes(coloured[i]) ? coloured[i] : newcomers.shift());
    return names.map((name) => entry(labelOf(name), colours[coloured.indexOf(name)], format.rate,
                                     (sample) => sample[field].get(name) ?? 0));
  };
}

const busiestCommands = largestOf("commands", COMMAND_COLOURS, format.command);
const commonestErrors = largestOf("errors", TROUBLE_COLOURS);
const commonestWaits = largestOf("waiting", TROUBLE_COLOURS);
const largestParts = largestOf("parts", COMMAND_COLOURS);

// Stacks those entries that occur, and the kinds that have no entry. The label of an entry is its kind.
function stackKinds(plot, samples, field, named, textIfNone) {
  const others = entry("others", "faint", format.rate, (sample) =>
    sum([...sample[field]], ([kind, value]) => named.some(({label}) => label === kind) ? 0 : value));
  const entries = [...named, others].filter(({value}) => most(samples, value) > 0);
  if (entries.length === 0) plot.say(textIfNone);
  else plot.areas(plot.scaleFromZero(roundUp(highestStack(samples, entries)), format.short), entries);
  return entries;
}

function drawLines(plot, samples, lines, label, base) {
  const y = plot.scaleFromZero(roundUp(most(lines, ({value}) => most(samples, value)), base), label);
  for (const line of lines) plot.line(y, line);
  return lines;
}

// A limit far above would press the areas flat. Then only the legend has it.
function drawBelowLimit(plot, samples, parts, limit, base) {
  const limitUpTo = (top) => (sample) => limit.value(sample) <= top ? limit.value(sample) : null;
  const used = highestStack(samples, parts);
  const high = roundUp(Math.max(used, most(samples, limitUpTo(4 * used))), base);
  const y = plot.scaleFromZero(high, limit.format);
  plot.areas(y, parts);
  plot.line(y, {...limit, value: limitUpTo(high * 1.001)}, [5, 4]);
  return most(samples, limit.value) > 0 ? [...parts, limit] : parts;
}

export function errors(plot, {samples}) {
  const harmless = Object.entries(HARMLESS_ERRORS).map(
    ([kind, colour]) => entry(kind, colour, format.rate, (sample) => sample.errors.get(kind) ?? 0));
  const named = [...commonestErrors(samples, Object.keys(HARMLESS_ERRORS)), ...harmless];
  return [...stackKinds(plot, samples, "errors", named, "No client got an error."),
          entry("waiting requests", null, format.rate, (sample) => sum([...sample.waiting.values()], Number))];
}

export function waiting(plot, {samples}) {
  return stackKinds(plot, samples, "waiting", commonestWaits(samples), "No request waited so long.");
}

export function cpu(plot, {samples, now}) {
  const parts = [entry("user", "blue", format.percent, (sample) => sample.used_cpu_user),
                 entry("system", "orange", format.percent, (sample) => sample.used_cpu_sys)];
  plot.areas(plot.scaleFromZero(roundUp(100 * highestStack(samples, parts)) / 100, format.percent), parts);
  return [...parts, entry("threads", null, format.count, () => now.server.threads)];
}

export function network(plot, {samples}) {
  const replication = [lineEntry("from the master", "purple", format.bytes, (s) => s.total_net_repl_input_bytes),
                       lineEntry("to replicas", "orange", format.bytes, (s) => s.total_net_repl_output_bytes)];
  return drawLines(plot, samples, [lineEntry("from clients", "green", format.bytes, (s) => s.total_net_input_bytes),
                                   lineEntry("to clients", "blue", format.bytes, (s) => s.total_net_output_bytes),
                                   ...replication.filter(({value}) => most(samples, value) > 0)], format.bytes, 1024);
}

export function operations(plot, {samples}) {
  const busiest = busiestCommands(samples);
  const others = entry("others", "grey", format.rate, (sample) => {
    const rest = sample.total_commands_processed - sum(busiest, ({value}) => value(sample));
    return rest > sample.total_commands_processed / 500 ? rest : 0;  // the rates have only four digits
  });
  const entries = [...busiest, others];
  plot.areas(plot.scaleFromZero(roundUp(highestStack(samples, entries)), format.short), entries);
  return entries;
}

// `field` names the samples' pairs of a row and its calls a second.
function drawHeatMap(plot, samples, field, textIfNone) {
  const cells = samples.flatMap((sample) => sample[field]);
  if (cells.length === 0) {
    plot.say(textIfNone);
    return [];
  }
  const lowest = cells.reduce((row, [each]) => Math.min(row, each), Infinity);
  const low = Math.max(Math.floor(Math.log10(rowStart(lowest) + 1)), 1);
  const high = Math.max(Math.ceil(Math.log10(rowStart(most(cells, ([row]) => row) + 1))), low + 2);
  const step = (plot.bottom - plot.top) / (high - low) >= 20 ? 1 : 2;
  const powers = Array.from({length: (high - low) / step + 1}, (_, i) => low + i * step);
  const scale = plot.scale(low, high, powers, (power) => format.nanoseconds(10 ** power));
  const y = (ns) => scale(Math.max(Math.log10(ns), low));
  // The shade is logarithmic too, so that one slow call among millions can be seen.
  const fullest = Math.log1p(most(cells, ([, calls]) => calls));
  plot.withColour("blue", 1, () => {
    for (const sample of samples) {
      for (const [row, calls] of sample[field]) {
        plot.pen.globalAlpha = 0.14 + 0.86 * (Math.log1p(calls) / fullest) ** 2;
        plot.pen.beginPath();
        plot.cell(sample, y(rowStart(row)), y(rowStart(row + 1)));
        plot.pen.fill();
      }
    }
  });
  const below = (share) => (sample) => percentile([sample], field, share);
  const lines = [lineEntry("99 %", "orange", format.nanoseconds, below(0.99)),
                 lineEntry("99.9 %", "pink", format.nanoseconds, below(0.999))];
  for (const line of lines) plot.line(y, line);
  const slowest = (sample) => sample[field].length > 0 ? rowStart(sample[field].at(-1)[0] + 1) : null;
  return [entry("median", "blue", format.nanoseconds, below(0.5)), ...lines,
          entry("slowest", null, format.nanoseconds, slowest)];
}

export function latency(plot, {samples}) {
  return drawHeatMap(plot, samples, "requests", "No request was answered.");
}

export function execution(plot, {samples, now}) {
  const textIfNone = now.server.tracksLatency ? "No command has run." : "latency-tracking is off.";
  return drawHeatMap(plot, samples, "durations", textIfNone);
}

// A sample has the microseconds of each part, summed over its requests.
export function latencyParts(plot, {samples}) {
  const meanOf = (microseconds) => (sample) => {
    const requests = sum(sample.requests, ([, calls]) => calls);
    return requests > 0 ? 1000 * microseconds(sample) / requests : 0;
  };
  const named = largestParts(samples);
  const others = entry("others", "faint", null, (sample) =>
    sum([...sample.parts], ([kind, value]) => named.some(({label}) => label === kind) ? 0 : value));
  const entries = [...named, others].filter(({value}) => most(samples, value) > 0)
      .map((each) => ({...each, format: format.nanoseconds, value: meanOf(each.value)}));
  if (entries.length === 0) plot.say("No request was answered.");
  else plot.areas(plot.scaleFromZero(roundUp(highestStack(samples, entries)), format.nanoseconds), entries);
  return entries;
}

export function memory(plot, {samples}) {
  const parts = [
    entry("keys and values", "blue", format.bytes, (s) => s.used_memory_dataset),
    entry("tables", "green", format.bytes, (s) => s.used_memory_overhead),
    entry("buffers", "orange", format.bytes,
          (s) => s.mem_clients_normal + s.mem_replication_backlog + s.mem_aof_buffer + s.tier_memory_bytes),
    entry("free pages", "grey", format.bytes, (s) => s.allocator_frag_bytes + s.allocator_rss_bytes),
  ];
  const limit = lineEntry("maxmemory", "ink", format.bytes, (s) => s.maxmemory || null);
  return drawBelowLimit(plot, samples, parts, limit, 1024);
}

export function hits(plot, {samples}) {
  const ratio = lineEntry("hit ratio", "green", format.percent, (sample) => hitRatio([sample]));
  const misses = entry("misses a second", "pink", format.rate, (sample) => sample.keyspace_misses);
  if (hitRatio(samples) === null) {
    plot.say("No key was read.");
    return [];
  }
  const split = plot.top + (plot.bottom - plot.top) * 0.56;
  plot.line(plot.scale(0, 1, [0, 0.5, 1], format.percent, [plot.top, split]), ratio);
  const high = roundUp(most(samples, misses.value));
  plot.bars(plot.scale(0, high, [0, high], format.short, [split + 24, plot.bottom]), misses);
  return [ratio, entry("hits a second", null, format.rate, (sample) => sample.keyspace_hits), misses];
}

export function removals(plot, {samples}) {
  const evicted = entry("evicted", "orange", format.rate, (sample) => sample.evicted_keys);
  const expired = entry("expired", "purple", format.rate, (sample) => sample.expired_keys);
  const highest = Math.max(most(samples, evicted.value), most(samples, expired.value));
  if (highest === 0) {
    plot.say("No key was evicted, and none has expired.");
    return [];
  }
  const high = roundUp(highest);
  const y = plot.scale(-high, high, [-high, 0, high], (tick) => format.short(Math.abs(tick)));
  plot.bars(y, evicted);
  plot.bars((value) => y(-value), expired);
  return [evicted, expired];
}

export function aof(plot, {samples, now: {disk}}) {
  const parts = [entry("live data", "blue", format.bytes, (sample) => sample.cobnut_log_living_bytes),
                 entry("garbage", "grey", format.bytes, (sample) => sample.cobnut_log_dead_bytes)];
  const free = entry("free disk", null, format.bytes, () => disk.free);
  const size = highestStack(samples, parts);
  if (!disk.hasLog && size === 0) {
    plot.say("There is no AOF: appendonly is off.");
    return [entry("last save", null, format.clock, () => disk.saved),
            entry("changes since", null, format.count, () => disk.unsaved), free];
  }
  const high = roundUp(size, 1024);
  const y = plot.scaleFromZero(high, format.bytes);
  const rewrite = entry("rewrite", "green", (on) => on ? "running" : "no", (s) => s.aof_rewrite_in_progress ? high : 0);
  const written = entry("written per byte changed", null, format.factor, (s) => s.cobnut_log_write_amplification);
  plot.bars(y, rewrite, 0.25);
  plot.areas(y, parts);
  return [...parts, rewrite, written, entry("queued", null, format.bytes, (sample) => sample.mem_aof_buffer), free];
}

export function clients(plot, {samples}) {
  const lines = [lineEntry("connected", "blue", format.count, (sample) => sample.connected_clients),
                 lineEntry("blocked", "orange", format.count, (sample) => sample.blocked_clients)];
  return drawLines(plot, samples, lines, format.short);
}

// -- The frame of these plots has a `map`, and its samples.

// The size is drawn in the unit of the limit.
export function mapSize(plot, {samples, map}) {
  const keys = entry("keys", null, format.short, (sample) => sample.keys);
  const bytes = entry("memory", null, format.bytes, (sample) => sample.bytes);
  const [size, other, base, series] =
    map.max_keys > 0 ? [keys, bytes, 10, "max_keys"] : [bytes, keys, 1024, "max_bytes"];
  const area = {...size, colour: "blue"};
  const limit = lineEntry("max-size", "ink", size.format, (sample) => sample[series] || null);
  return [...drawBelowLimit(plot, samples, [area], limit, base), other];
}

export function mapRefusals(plot, {samples}) {
  const refused = entry("refused", "bad", format.rate, (sample) => sample.refused);
  plot.bars(plot.scaleFromZero(roundUp(most(samples, refused.value)), format.short), refused);
  return [refused];
}

export function mapStore(plot, {samples}) {
  const lines = [lineEntry("loaded", "blue", format.rate, (sample) => sample.store_loads),
                 lineEntry("written", "green", format.rate, (sample) => sample.store_rows_written)];
  return [...drawLines(plot, samples, lines, format.short),
          entry("in the outbox", null, format.count, (sample) => sample.outbox_keys)];
}
