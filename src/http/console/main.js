// The console. It asks the server once a second, and rests while its tab is hidden.

import {showCurves} from "./curves.js";
import * as format from "./format.js";
import {showHottest} from "./hottest.js";
import {showIndexes} from "./indexes.js";
import {KeysPanel} from "./keys.js";
import {showMaps} from "./maps.js";
import {showNodes} from "./nodes.js";
import {Plot} from "./plot.js";
import * as painters from "./plots.js";
import {Samples, ask, hitRatio, percentile, sum} from "./samples.js";
import {showClients, showSlowCommands} from "./tables.js";
import {showTier} from "./tier.js";

const PERIOD_MS = 1000;
const MINUTE_MS = 60000;
const SENTENCE_SAMPLES = 10;  // the first line and the tier tell of so many seconds

const byId = (id) => document.getElementById(id);
const seconds = new Samples("seconds", 600);
const minutes = new Samples("minutes", 1440);
const keys = new KeysPanel(byId("keys"));
const plots = Object.entries(painters).map(([id, paint]) => new Plot(byId(id), paint, movePointer));

let now = null;  // the last answer of now.json
let hottest = null;  // of hottest.json
let spanMinutes = 10;
let pointer = null;  // the time that all plots show
let isDrawDue = false;

// A long span shows minutes, and after the last whole one the seconds since.
function samplesOfSpan() {
  if (spanMinutes <= 10) return seconds.all;
  const last = minutes.all.at(-1)?.serial ?? 0;
  return [...minutes.all, ...seconds.all.filter(({serial}) => serial > last)];
}

function drawPlots() {
  isDrawDue = false;
  if (now === null) return;
  const to = seconds.all.at(-1)?.time ?? now.time;
  // A young server fills the width with what it has.
  const from = to - Math.min(spanMinutes * MINUTE_MS, Math.max(now.server.uptime * 1000, MINUTE_MS));
  const isShown = ({time}) => time > from && time <= to;
  const view = {from, to, pointer, now, samples: samplesOfSpan().filter(isShown), marks: now.marks.filter(isShown)};
  for (const plot of plots) plot.draw(view);
  showCurves(byId("curves"), now);
}

function drawSoon() {
  if (!isDrawDue) requestAnimationFrame(drawPlots);
  isDrawDue = true;
}

function movePointer(time) {
  pointer = time;
  drawSoon();
}

function figuresOf({memory, maxmemory}, samples) {
  const parts = [format.bytes(memory) + (maxmemory > 0 ? ` of ${format.bytes(maxmemory)}` : " used")];
  const ratio = hitRatio(samples);
  if (ratio !== null) parts.push(`${format.percent(ratio)} hits`);
  const rate = sum(samples, (sample) => sample.total_commands_processed) / samples.length;
  parts.push(rate > 0 ? `${format.rate(rate)} operations a second` : "no operations");
  const slow = percentile(samples, 0.99);
  if (slow !== null) parts.push(`${format.percent(0.99)} of them below ${format.nanoseconds(slow)}`);
  return `${parts.join(", ")}.`;
}

function showVerdict({level, finding, advice}, figures) {
  byId("verdict").className = level;
  // A screen reader speaks the finding whenever it is written.
  if (byId("finding").textContent !== finding) byId("finding").textContent = finding;
  byId("figures").textContent = figures;
  byId("advice").textContent = advice;
  document.title = `${finding} Cobnut ${now?.server.port ?? ""}`;
}

function showAll() {
  const {server} = now;
  byId("server").textContent = [
    `${server.role} on port ${server.port}`, format.amount(server.keys, "key"), server.policy,
    format.amount(server.threads, "thread"), `up ${format.span(server.uptime)}`, `version ${server.version}`,
  ].join(" · ");
  showVerdict(now.verdict, figuresOf(server, seconds.all.slice(-SENTENCE_SAMPLES)));
  showMaps(byId("maps"), now);
  showTier(byId("tier"), now, seconds.all.slice(-SENTENCE_SAMPLES));
  showIndexes(byId("indexes"), now);
  showSlowCommands(byId("slow"), now);
  showClients(byId("clients"), now);
  showHottest(byId("hottest"), hottest);
  showNodes(byId("nodes"), now);
  drawPlots();
}

async function fetchAll() {
  const fresh = await ask("now.json");
  if (fresh.server.run !== now?.server.run) {  // the server has started again
    seconds.all = [];
    minutes.all = [];
    keys.state = null;
  }
  now = fresh;
  [hottest] = await Promise.all(
    [ask("hottest.json"), seconds.refresh(), spanMinutes > 10 && minutes.refresh(), keys.refresh()]);
}

// Each refresh waits for the one before, so that no sample is fetched twice.
let refreshed = Promise.resolve();
function refresh() {
  refreshed = refreshed.then(fetchAll).then(() => {
    document.body.classList.remove("stale");
    showAll();
  }, (error) => {
    document.body.classList.add("stale");
    const since = now ? `The page shows it as it was at ${format.clock(now.time)}, and keeps asking.` : "";
    const advice = error.name === "Error" ? error.message : since;  // a plain Error is the server's refusal
    showVerdict({level: "bad", finding: "The server does not answer.", advice}, "");
  }).catch(reportError);
  return refreshed;
}

async function keepAsking() {
  const began = performance.now();
  if (!document.hidden) await refresh();
  setTimeout(keepAsking, Math.max(PERIOD_MS - (performance.now() - began), PERIOD_MS / 4));
}

for (const button of byId("spans").children) {
  button.addEventListener("click", () => {
    for (const each of byId("spans").children) each.setAttribute("aria-pressed", each === button);
    spanMinutes = Number(button.dataset.minutes);
    refresh();
  });
}
addEventListener("resize", drawSoon);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawSoon);
keepAsking();
