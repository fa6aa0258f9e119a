// What each plot shows. A function has the name of its panel, draws, and returns the entries of its legend.

import * as format from "./format.js";
import {roundUp} from "./plot.js";
import {hitRatio, most, percentile, rowStart, sum} from "./samples.js";

const COMMAND_COLOURS = ["blue", "orange", "green", "purple", "pink"];

const entry = (label, colour, write, value) => ({label, colour, format: write, value});
const lineEntry = (...parts) => ({...entry(...parts), isLine: true});
const highestStack = (samples, entries) => most(samples, (sample) => sum(entries, ({value}) => value(sample)));

// A command keeps its colour for as long as it is among the busiest.
let coloured = [];
function busiestCommands(samples) {
  const calls = new Map();
  for (const sample of samples)
    for (const [name, rate] of sample.commands) calls.set(name, (calls.get(name) ?? 0) + rate);
  const names = [...calls.keys()].sort((a, b) => calls.get(b) - calls.get(a)).slice(0, COMMAND_COLOURS.length);
  const newcomers = names.filter((name) => !coloured.includes(name));
  coloured = COMMAND_COLOURS.map((_, i) => names.includes(coloured[i]) ? coloured[i] : newcomers.shift());
  return names.map((name) => entry(format.command(name), COMMAND_COLOURS[coloured.indexOf(name)],
                                   format.rate, (sample) => sample.commands.get(name) ?? 0));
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

export function latency(plot, {samples, now}) {
  const cells = samples.flatMap((sample) => sample.durations);
  if (cells.length === 0) {
    plot.say(now.server.tracksLatency ? "No command has run." : "latency-tracking is off.");
    return [];
  }
  const lowest = cells.reduce((row, [each]) => Math.min(row, each), Infinity);
  const low = Math.max(Math.floor(Math.log10(rowStart(lowest) + 1)), 1);
  const high = Math.max(Math.ceil(Math.log10(rowStart(most(cells, ([row]) => row) + 1))), low + 2);
  const step = high - low < 7 ? 1 : 2;
  const powers = Array.from({length: (high - low) / step + 1}, (_, i) => low + i * step);
  const scale = plot.scale(low, high, powers, (power) => format.nanoseconds(10 ** power));
  const y = (ns) => scale(Math.max(Math.log10(ns), low));
  // The shade is logarithmic too, so that one slow call among millions can be seen.
  const fullest = Math.log1p(most(cells, ([, calls]) => calls));
  plot.withColour("blue", 1, () => {
    for (const sample of samples) {
      for (const [row, calls] of sample.durations) {
        plot.pen.globalAlpha = 0.14 + 0.86 * (Math.log1p(calls) / fullest) ** 2;
        plot.pen.beginPath();
        plot.cell(sample, y(rowStart(row)), y(rowStart(row + 1)));
        plot.pen.fill();
      }
    }
  });
  const below = (share) => (sample) => percentile([sample], share);
  const lines = [lineEntry("99 %", "orange", format.nanoseconds, below(0.99)),
                 lineEntry("99.9 %", "pink", format.nanoseconds, below(0.999))];
  for (const line of lines) plot.line(y, line);
  const slowest = ({durations}) => durations.length > 0 ? rowStart(durations.at(-1)[0] + 1) : null;
  return [entry("median", "blue", format.nanoseconds, below(0.5)), ...lines,
          entry("slowest", null, format.nanoseconds, slowest)];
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
  // A limit far above would press the areas flat. Then only the legend has it.
  const used = highestStack(samples, parts);
  const high = roundUp(Math.max(used, most(samples, (s) => s.maxmemory < 4 * used ? s.maxmemory : 0)), 1024);
  const y = plot.scaleFromZero(high, format.bytes);
  plot.areas(y, parts);
  plot.line(y, {...limit, value: (s) => s.maxmemory > 0 && s.maxmemory <= high * 1.001 ? s.maxmemory : null}, [5, 4]);
  return most(samples, limit.value) > 0 ? [...parts, limit] : parts;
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

export function log(plot, {samples, now: {disk}}) {
  const parts = [entry("live data", "blue", format.bytes, (sample) => sample.cobnut_log_living_bytes),
                 entry("garbage", "grey", format.bytes, (sample) => sample.cobnut_log_dead_bytes)];
  const free = entry("free disk", null, format.bytes, () => disk.free);
  const size = highestStack(samples, parts);
  if (!disk.hasLog && size === 0) {
    plot.say("There is no log: appendonly is off.");
    return [entry("last save", null, format.clock, () => disk.saved),
            entry("changes since", null, format.count, () => disk.unsaved), free];
  }
  const high = roundUp(size, 1024);
  const y = plot.scaleFromZero(high, format.bytes);
  const rewrite = entry("rewrite", "green", (on) => on ? "runs" : "no", (s) => s.aof_rewrite_in_progress ? high : 0);
  const written = entry("written per byte changed", null, format.factor, (s) => s.cobnut_log_write_amplification);
  plot.bars(y, rewrite, 0.25);
  plot.areas(y, parts);
  return [...parts, rewrite, written, entry("waiting", null, format.bytes, (sample) => sample.mem_aof_buffer), free];
}

export function clients(plot, {samples}) {
  const lines = [lineEntry("connected", "blue", format.count, (sample) => sample.connected_clients),
                 lineEntry("blocked", "orange", format.count, (sample) => sample.blocked_clients)];
  const y = plot.scaleFromZero(roundUp(most(samples, lines[0].value)), format.short);
  for (const line of lines) plot.line(y, line);
  return lines;
}
