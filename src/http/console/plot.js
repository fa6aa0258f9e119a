// One plot over time: its axes, its marks, its pointer and its legend. plots.js says what is drawn into it.
//
// All plots get the same `frame`: {from, to, samples, marks, pointer, now}. Times are Unix milliseconds.

import {colourOf, element, panel, penOf, subtitle, swatch} from "./dom.js";
import * as format from "./format.js";

const MARGIN = {left: 52, right: 4, top: 7, bottom: 19};
const TIME_STEPS_S = [10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200];
const TIME_LABEL_WIDTH = 84;
const MARK_REACH = 5;  // pixels around a mark in which the pointer names it
const MARK_LABEL_WIDTH = 130;  // pixels

// The next round number. Its half is round too.
export function roundUp(value, base = 10) {
  if (!(value > 2)) return 2;
  const unit = base ** Math.floor(Math.log(value) / Math.log(base));
  if (base !== 10) return value / unit > 800 ? unit * base : unit * roundUp(value / unit);
  const steps = unit > 1 ? [1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10] : [4, 6, 8, 10];
  return unit * steps.find((step) => unit * step >= value * 0.9999);
}

export class Plot {
  // `paint(plot, frame)` draws, and returns the legend: entries with `label`, `colour`, `value(sample)` and `format`.
  // The name of `paint` becomes a class of the panel. The event `plotpointer` has the time under the pointer, or null.
  constructor(parent, paint, title, remark) {
    const section = this.section = parent.appendChild(panel(title, `plot ${paint.name}`));
    const onPointer = (time) => dispatchEvent(new CustomEvent("plotpointer", {detail: time}));
    subtitle(section, remark);
    this.paint = paint;
    this.canvas = element("canvas");
    this.canvas.setAttribute("aria-hidden", "true");  // the legend has the numbers as text
    this.legend = element("ul", "legend");
    this.moment = element("time");
    section.querySelector("h2").append(this.moment);
    section.querySelector("h2").after(this.canvas, this.legend);
    for (const type of ["pointermove", "pointerdown"])
      this.canvas.addEventListener(type, (event) => onPointer(this.timeAt(event.offsetX)));
    this.canvas.addEventListener("pointerleave", () => onPointer(null));
  }

  // A legend that gains a line may take it from the canvas, which then needs another pass.
  draw(frame) {
    if (this.section.hidden) return;
    const height = this.canvas.clientHeight;
    this.drawOnce(frame);
    if (this.canvas.clientHeight !== height) this.drawOnce(frame);
  }

  drawOnce(frame) {
    const {pen, width, height} = penOf(this.canvas);
    Object.assign(this, {frame, pen, left: MARGIN.left, right: width - MARGIN.right});
    Object.assign(this, {top: MARGIN.top, bottom: height - MARGIN.bottom, isEmpty: false});
    pen.font = "11px system-ui, sans-serif";
    pen.lineJoin = "round";
    this.timeAxis();
    const entries = this.paint(this, frame);
    if (!this.isEmpty) this.drawMarks();
    const pointed = frame.pointer === null ? null : frame.samples.find((sample) => sample.time >= frame.pointer);
    if (pointed) this.upright(this.middleOf(pointed), "ink", []);
    this.writeMoment(pointed);
    this.writeLegend(entries, pointed ?? frame.samples.at(-1));
  }

  x(time) {
    const {from, to} = this.frame;
    return this.left + Math.max(time - from, 0) / (to - from) * (this.right - this.left);
  }

  timeAt(x) {
    if (!this.frame || x < this.left) return null;
    return this.frame.from + (x - this.left) / (this.right - this.left) * (this.frame.to - this.frame.from);
  }

  middleOf(sample) {
    return sample.time - sample.seconds * 500;
  }

  // -- axes. scale() returns the function from a value to its height.

  scale(low, high, ticks, label, [top, bottom] = [this.top, this.bottom]) {
    const y = (value) => bottom - (value - low) / (high - low) * (bottom - top);
    for (const tick of ticks) {
      this.pen.fillStyle = colourOf("line");
      this.pen.fillRect(this.left, Math.round(y(tick)), this.right - this.left, 1);
      this.text(label(tick), this.left - 6, y(tick), "right");
    }
    return y;
  }

  scaleFromZero(high, label) {
    return this.scale(0, high, [0, high / 2, high], label);
  }

  timeAxis() {
    const {from, to} = this.frame;
    const least = (to - from) / 1000 * TIME_LABEL_WIDTH / (this.right - this.left);
    const step = 1000 * (TIME_STEPS_S.find((seconds) => seconds >= least) ?? TIME_STEPS_S.at(-1));
    const zone = new Date(to).getTimezoneOffset() * 60000;
    for (let time = Math.ceil((from - zone) / step) * step + zone; time <= to; time += step) {
      const label = format.clock(time, step < 60000);
      if (this.x(time) + this.pen.measureText(label).width / 2 > this.right + MARGIN.right) break;
      this.text(label, this.x(time), this.bottom + 12, "center");
    }
  }

  // -- shapes. An entry has `colour` and `value(sample)`, which may give null.

  areas(y, entries) {
    const {pen, frame: {samples}} = this;
    let below = samples.map(() => 0);
    for (const entry of entries) {
      const above = samples.map((sample, i) => below[i] + entry.value(sample));
      pen.beginPath();
      this.points(above).forEach(([x, value]) => pen.lineTo(x, y(value)));
      this.points(below).reverse().forEach(([x, value]) => pen.lineTo(x, y(value)));
      this.withColour(entry.colour, 0.85, () => pen.fill());
      below = above;
    }
  }

  line(y, entry, dashes = []) {
    const {pen} = this;
    pen.beginPath();
    let isDown = false;
    for (const [x, value] of this.points(this.frame.samples.map(entry.value))) {
      if (value !== null) pen[isDown ? "lineTo" : "moveTo"](x, y(value));
      isDown = value !== null;
    }
    pen.lineWidth = 1.5;
    pen.lineCap = dashes.length > 0 ? "butt" : "round";
    pen.setLineDash(dashes);
    this.withColour(entry.colour, 1, () => pen.stroke());
  }

  bars(y, entry, alpha = 0.85) {
    this.withColour(entry.colour, alpha, () => {
      this.pen.beginPath();
      for (const sample of this.frame.samples) this.cell(sample, y(0), y(entry.value(sample)));
      this.pen.fill();
    });
  }

  // Adds a rectangle as wide as the sample to the path. It ends on pixels of the screen, so neighbours leave no seam.
  cell(sample, y0, y1) {
    const snap = (value) => Math.round(value * devicePixelRatio) / devicePixelRatio;
    const [x0, x1] = [snap(this.x(sample.time - sample.seconds * 1000)), snap(this.x(sample.time))];
    const [top, bottom] = [snap(Math.min(y0, y1)), snap(Math.max(y0, y1))];
    this.pen.rect(x0, top, Math.max(x1 - x0, 1 / devicePixelRatio), bottom - top);
  }

  // Pairs of x and a value. Each stands in the middle of its sample, and the outer ones reach to the edges.
  points(values) {
    const {samples} = this.frame;
    if (samples.length === 0) return [];
    return [[this.x(samples[0].time - samples[0].seconds * 1000), values[0]],
            ...samples.map((sample, i) => [this.x(this.middleOf(sample)), values[i]]),
            [this.x(samples.at(-1).time), values.at(-1)]];
  }

  upright(time, colour, dashes) {
    const {pen} = this;
    const x = Math.round(this.x(time)) + 0.5;
    pen.beginPath();
    pen.moveTo(x, this.top);
    pen.lineTo(x, this.bottom);
    pen.lineWidth = 1;
    pen.lineCap = "butt";
    pen.setLineDash(dashes);
    this.withColour(colour, 0.8, () => pen.stroke());
  }

  // A label stands left of its line, or right of it near the left edge. The newest marks get the room first.
  drawMarks() {
    const {pen} = this;
    for (const mark of this.frame.marks) this.upright(mark.time, "faint", [2, 3]);
    let free = this.right;  // Labels have taken the room to the right of this.
    for (const mark of [...this.frame.marks].reverse()) {
      const label = this.shortened(mark.text, MARK_LABEL_WIDTH);
      const [x, width] = [this.x(mark.time), pen.measureText(label).width + 6];
      const left = x - width >= this.left ? x - width : x + 1;
      if (left + width > free + 1) continue;
      this.withColour("panel", 0.85, () => pen.fillRect(left, this.top + 1, width, 14));
      this.text(label, left + 3, this.top + 8, "left");
      free = left - 2;
    }
  }

  shortened(text, width) {
    const full = this.pen.measureText(text).width;
    const letters = [...text];
    return full <= width ? text : `${letters.slice(0, Math.floor(letters.length * width / full) - 1).join("")}…`;
  }

  text(text, x, y, align) {
    Object.assign(this.pen, {textAlign: align, textBaseline: "middle", fillStyle: colourOf("faint")});
    this.pen.fillText(text, x, y);
  }

  // In place of data.
  say(text) {
    this.isEmpty = true;
    this.scale(0, 1, [0], () => "");
    this.pen.font = "13px system-ui, sans-serif";
    this.text(text, (this.left + this.right) / 2, (this.top + this.bottom) / 2, "center");
  }

  withColour(colour, alpha, draw) {
    this.pen.fillStyle = this.pen.strokeStyle = colourOf(colour);
    this.pen.globalAlpha = alpha;
    draw();
    this.pen.globalAlpha = 1;
  }

  // -- text

  writeMoment(sample) {
    const isNear = (mark) => Math.abs(this.x(mark.time) - this.x(this.frame.pointer)) <= MARK_REACH;
    const parts = sample ? [format.clock(sample.time), ...this.frame.marks.filter(isNear).map(({text}) => text)] : [];
    this.moment.textContent = parts.join(" · ");
  }

  writeLegend(entries, sample) {
    this.legend.replaceChildren(...entries.map((entry) => {
      const value = sample ? entry.value(sample) : null;
      return element("li", "", entry.colour ? swatch(entry.colour, entry.isLine) : "", `${entry.label} `,
                     element("b", "", value === null ? "–" : entry.format(value)));
    }));
  }
}
