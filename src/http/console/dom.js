// Builds elements. A string always becomes a text node, so no key or name is ever taken for markup.

export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

export const note = (text) => element("p", "note", text);
export const badIf = (isBad, text) => element("span", isBad ? "bad" : "", text);

export const panel = (title, classes) =>
  element("section", classes, element("h2", "", title, " ", element("small")), element("div", "content"));

// A link to a view of this page.
export function link(view, params, ...children) {
  const query = String(new URLSearchParams(params));
  return Object.assign(element("a", "", ...children), {href: `#${view}${query && "?"}${query}`});
}

// A list of pairs of a label and its value.
export const facts = (pairs) => element("dl", "facts", ...pairs.map(
  ([label, value]) => element("div", "", element("dt", "", label), element("dd", "", value))));

// The line above one item of a view, which leads back to all items.
export class Trail {
  constructor(root, view, title) {
    this.name = element("code");
    this.remark = element("span", "faint");
    this.line = root.appendChild(element("p", "wide trail", link(view, {}, title), " / ", this.name, " ", this.remark));
    this.line.hidden = true;
  }

  // The name null hides it.
  show(name, remark) {
    this.line.hidden = name === null;
    if (this.name.textContent !== name) this.name.textContent = name;
    this.remark.textContent = remark;
  }
}

// `colour` names a variable of console.css.
function painted(made, colour) {
  made.style.background = `var(--${colour})`;
  return made;
}

export const swatch = (colour, isLine) => painted(element("span", isLine ? "swatch line" : "swatch"), colour);

export function meter(share, colour) {
  const filled = painted(element("span"), colour);
  filled.style.width = `${100 * share}%`;
  return element("span", "meter", filled);
}

// A column has a `title`, `cell(row)`, and perhaps classes: `text`, `number`, `faint`, `wraps`, or `extra`, which a
// phone leaves out.
export function table(columns, rows) {
  const cell = (column, row) => {
    const made = element("td", column.classes, column.cell(row));
    if (!made.matches(".text")) return made;
    made.title = made.textContent;
    made.append(element("div", "clipped", element("div", "", ...made.childNodes)));
    return made;
  };
  const head = element("tr", "", ...columns.map((column) => element("th", column.classes, column.title)));
  const body = rows.map((row) => element("tr", "", ...columns.map((column) => cell(column, row))));
  const made = element("table", "", element("thead", "", head), element("tbody", "", ...body));
  made.style.setProperty("--columns", columns.length);
  return element("div", "scrolls", made);
}

// Replaces what a panel shows. Its tables stay scrolled, and a link keeps the focus. Nothing changes while somebody
// selects text or clicks a link in it.
export function fill(section, ...children) {
  const content = section.querySelector(".content");
  const selection = getSelection();
  if (!selection.isCollapsed && content.contains(selection.anchorNode)) return;
  if (content.querySelector("a:active")) return;
  const focused = content.querySelector("a:focus")?.href;
  const scrolled = [...content.querySelectorAll(".scrolls")].map((each) => each.scrollTop);
  content.replaceChildren(...children);
  content.querySelectorAll(".scrolls").forEach((each, i) => each.scrollTop = scrolled[i] ?? 0);
  if (focused) [...content.querySelectorAll("a")].find(({href}) => href === focused)?.focus({preventScroll: true});
}

export function subtitle(section, text) {
  section.querySelector("h2 small").textContent = text;
}

export const colourOf = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

// The canvas gets as many pixels as the screen has for it. The pen counts in pixels of CSS.
export function penOf(canvas) {
  const {width, height} = canvas.getBoundingClientRect();
  canvas.width = Math.round(width * devicePixelRatio);
  canvas.height = Math.round(height * devicePixelRatio);
  const pen = canvas.getContext("2d");
  pen.scale(devicePixelRatio, devicePixelRatio);
  return {pen, width, height};
}
