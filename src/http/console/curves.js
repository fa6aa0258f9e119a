// The panel of the hit ratio over memory: a plot for maxmemory, and one for each map with a limit.

import {colourOf, element, fill, penOf, subtitle} from "./dom.js";
import * as format from "./format.js";

const MEASURED = 2;  // the point at the limit
const MARGIN = 8;

// The table below the canvas has a column for each point, and so serves as the axis.
function figureOf({map, limitsKeys, points}) {
  const row = (tag, text) => element("tr", "", ...points.map(
    (point, i) => element(tag, i === MEASURED ? "measured" : "", text(point))));
  const limits = row("th", ({keys, bytes}) => limitsKeys ? format.short(keys) : format.bytes(bytes));
  const ratios = row("td", ({hitRatio}) => hitRatio === null ? "unknown" : format.percent(hitRatio));
  const canvas = element("canvas");
  canvas.setAttribute("aria-hidden", "true");
  const caption = element("figcaption", "", (map || "maxmemory") + (limitsKeys ? " (keys)" : ""));
  return element("figure", "", caption, canvas,
                 element("table", "", element("thead", "", limits), element("tbody", "", ratios)));
}

function draw(canvas, {points}) {
  const {pen, width, height} = penOf(canvas);
  const lowest = Math.min(0.9, ...points.map(({hitRatio}) => hitRatio ?? 1));
  const low = Math.floor(lowest * 10) / 10;
  const y = (ratio) => MARGIN + (1 - ratio) / (1 - low) * (height - 2 * MARGIN);
  Object.assign(pen, {font: "11px system-ui, sans-serif", textBaseline: "middle", lineWidth: 1.5});
  for (const tick of [low, (low + 1) / 2, 1]) {
    pen.fillStyle = colourOf("line");
    pen.fillRect(40, Math.round(y(tick)), width, 1);
    pen.fillStyle = colourOf("faint");
    pen.fillText(format.percent(tick), 0, y(tick));
  }
  const dots = points.flatMap(
    ({hitRatio}, i) => hitRatio === null ? [] : [{i, at: [(i + 0.5) / points.length * width, y(hitRatio)]}]);
  pen.strokeStyle = colourOf("green");
  pen.beginPath();
  for (const {at} of dots) pen.lineTo(...at);
  pen.stroke();
  for (const {i, at} of dots) {
    pen.fillStyle = colourOf(i === MEASURED ? "green" : "panel");
    pen.beginPath();
    pen.arc(...at, 4, 0, 2 * Math.PI);
    pen.fill();
    pen.stroke();
  }
}

export function showCurves(section, {curves}) {
  section.hidden = curves.length === 0;
  subtitle(section, "measured at the limit, and estimated for other limits");
  const figures = curves.map(figureOf);
  fill(section, ...figures);
  figures.forEach((figure, i) => draw(figure.querySelector("canvas"), curves[i]));
}
