// The console. It asks the server once a second for the first line and the open view, unless its tab is hidden.
//
// The link names the view and its parameters, as in #maps?name=user:*. A view is a class whose methods are optional:
//   constructor(root)                    builds its panels in an empty element
//   refresh(params, now, spanMinutes)    fetches what now.json lacks
//   show(params, now, recentSamples)     fills its panels, after refresh() has succeeded for these parameters
//   draw(frame)                          draws its plots, also when the pointer moves

import {ClusterView} from "./cluster.js";
import {element, link} from "./dom.js";
import * as format from "./format.js";
import {SearchView} from "./indexes.js";
import {KeysView} from "./keys.js";
import {MapsView} from "./map_view.js";
import {Timeline, ask, hitRatio, percentile, sum} from "./samples.js";
import {SettingsView} from "./settings.js";
import {StreamsView} from "./streams.js";
import {ClientsView, DiskView, MemoryView, Overview, TrafficView} from "./views.js";

const PERIOD_MS = 1000;
const MINUTE_MS = 60000;
const RECENT_SAMPLES = 10;  // the first line and the tier tell of so many seconds
const VIEWS = {
  Overview, Traffic: TrafficView, Memory: MemoryView, Disk: DiskView, Maps: MapsView, Keys: KeysView,
  Streams: StreamsView, Search: SearchView, Clients: ClientsView, Cluster: ClusterView, Settings: SettingsView,
};

const byId = (id) => document.getElementById(id);
const timeline = new Timeline();
const recentSamples = () => timeline.seconds.all.slice(-RECENT_SAMPLES);
const tabs = Object.entries(VIEWS).map(([title, View]) => {
  const name = title.toLowerCase();
  const root = Object.assign(element("div", "view"), {id: `view-${name}`, hidden: true});
  document.querySelector("main").append(root);
  return {name, title, root, view: new View(root), anchor: byId("views").appendChild(link(name, {}, title))};
});

let now = null;  // the last answer of now.json
let route = null;  // the open tab, with its `params`, and with `now` once it has its data
let spanMinutes = 10;
let pointer = null;  // the time that all plots show
let isDrawDue = false;

function drawPlots() {
  isDrawDue = false;
  if (!route.now) return;
  const to = timeline.seconds.all.at(-1)?.time ?? now.time;
  // A young server fills the width with what it has.
  const from = to - Math.min(spanMinutes * MINUTE_MS, Math.max(now.server.uptime * 1000, MINUTE_MS));
  const marks = now.marks.filter(({time}) => time > from && time <= to);
  route.view.draw?.({from, to, pointer, now, marks, samples: timeline.between(from, to)});
}

function drawSoon() {
  if (!isDrawDue) requestAnimationFrame(drawPlots);
  isDrawDue = true;
}

function figuresOf({memory, maxmemory}, samples) {
  const parts = [format.bytes(memory) + (maxmemory > 0 ? ` of ${format.bytes(maxmemory)}` : " used")];
  const ratio = hitRatio(samples);
  if (ratio !== null) parts.push(`${format.percent(ratio)} hits`);
  const rate = sum(samples, (sample) => sample.total_commands_processed) / samples.length;
  parts.push(rate > 0 ? `${format.rate(rate)} operations a second` : "no operations");
  const slow = percentile(samples, "requests", 0.99);
  if (slow !== null) parts.push(`${format.percent(0.99)} answered within ${format.nanoseconds(slow)}`);
  return `${parts.join(", ")}.`;
}

function showFindings(findings) {
  const item = ({level, finding, advice}) => element("li", level, element("strong", "", finding), ` ${advice}`);
  const items = findings.map(item);
  const list = byId("findings");
  // An unchanged list keeps the text that somebody has selected.
  if (list.textContent !== items.map((each) => each.textContent).join("")) list.replaceChildren(...items);
}

function showVerdict({level, finding, advice}, figures, others = []) {
  byId("verdict").className = level;
  // A screen reader speaks the finding whenever it is written.
  if (byId("finding").textContent !== finding) byId("finding").textContent = finding;
  byId("figures").textContent = figures;
  byId("advice").textContent = advice;
  showFindings(others);
  document.title = `${finding} Cobnut ${now?.server.port ?? ""} · ${route.title}`;
}

function showServer() {
  const {server} = now;
  byId("role").textContent = `${server.role} on port ${server.port}`;
  byId("server").textContent = [
    format.amount(server.keys, "key"), server.policy, format.amount(server.threads, "thread"),
    `up ${format.span(server.uptime)}`, `version ${server.version}`,
  ].join(" · ");
  showVerdict(now.verdict, figuresOf(server, recentSamples()), now.findings);
}

function showOutage(error) {
  if (error.status === 401) {
    const advice = "The password or the user's permissions may have changed. Reload the page to log in.";
    return showVerdict({level: "warning", finding: "The server asks for a login.", advice}, "");
  }
  if (error.status === 403)
    return showVerdict({level: "warning", finding: "The server refuses this page.", advice: error.message}, "");
  const since = now ? `The page shows it as it was at ${format.clock(now.time)}, and keeps asking.` : "";
  const advice = error.status ? error.message : since;  // A proxy may have answered.
  showVerdict({level: "bad", finding: "The server does not answer.", advice}, "");
}

function showView() {
  const {view, params, root} = route;
  if (!route.now) return;
  view.show?.(params, route.now, recentSamples());
  byId("spans").classList.toggle("unused", !(view.hasPlots ?? view.draw));
  drawPlots();
  root.setAttribute("aria-busy", false);
}

// Resolves to what `work` throws, or to null.
const failureOf = (work) => work().then(() => null, (error) => error);

async function update() {
  const asked = route;
  const outage = await failureOf(async () => {
    now = await ask(`now.json?view=${asked.name}`);
    await timeline.refresh(now, spanMinutes);
  });
  document.body.classList.toggle("stale", outage !== null);
  if (outage) {
    showOutage(outage);
    asked.now ??= asked.view.refresh ? null : now;  // the last samples may explain the outage
    return showView();
  }
  showServer();
  const failure = await failureOf(async () => asked.view.refresh?.(asked.params, now, spanMinutes));
  if (asked !== route) return;
  Object.assign(byId("failure"), {hidden: failure === null, textContent: failure?.message ?? ""});
  if (failure) return route.root.setAttribute("aria-busy", true);
  route.now = now;
  showView();
}

// Each refresh waits for the one before, so that no sample is fetched twice. At most one waits.
let refreshed = Promise.resolve();
let isRefreshQueued = false;
function refresh() {
  if (!isRefreshQueued) refreshed = refreshed.then(() => isRefreshQueued = false).then(update).catch(reportError);
  isRefreshQueued = true;
  return refreshed;
}

function followLink() {
  const [, name, query] = location.hash.match(/^#?([^?]*)(.*)/);
  const open = tabs.find((tab) => tab.name === name) ?? tabs[0];
  if (open.name !== route?.name) scrollTo(0, 0);
  if (!getSelection().isCollapsed) getSelection().removeAllRanges();  // fill() would keep the old content
  route = {...open, params: new URLSearchParams(query), now: null};
  pointer = null;
  for (const tab of tabs) {
    tab.root.hidden = tab !== open;
    tab.anchor.setAttribute("aria-current", tab === open && "page");
  }
  open.root.setAttribute("aria-busy", true);
  document.body.dataset.view = open.name;
  byId("failure").hidden = true;
  refresh();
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
addEventListener("hashchange", followLink);
addEventListener("plotpointer", ({detail: time}) => {
  pointer = time;
  drawSoon();
});
addEventListener("resize", showView);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", showView);
followLink();
keepAsking();
