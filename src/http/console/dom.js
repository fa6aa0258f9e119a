// Builds elements. A string always becomes a text node, so no key or name is ever taken for markup.

export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

export const note = (text) => element("p", "note", text);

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

// A column has a `title`, `cell(row)`, and perhaps classes: `text`, `number`, `faint`, or `extra`, which a phone
// leaves out.
export function table(columns, rows) {
  const cell = (column, row) => {
    const made = element("td", column.classes, column.cell(row));
    if (made.matches(".text")) made.title = made.textContent;
    return made;
  };
  const head = element("tr", "", ...columns.map((column) => element("th", column.classes, column.title)));
  const body = rows.map((row) => element("tr", "", ...columns.map((column) => cell(column, row))));
  const made = element("table", "", element("thead", "", head), element("tbody", "", ...body));
  return element("div", "scrolls", made);
}

// Replaces what a panel shows. Its tables stay scrolled, and text that somebody selects stays where it is.
export function fill(section, ...children) {
  const content = section.querySelector(".content");
  const selection = getSelection();
  if (!selection.isCollapsed && content.contains(selection.anchorNode)) return;
  const scrolled = [...content.querySelectorAll(".scrolls")].map((each) => each.scrollTop);
  content.replaceChildren(...children);
  content.querySelectorAll(".scrolls").forEach((each, i) => each.scrollTop = scrolled[i] ?? 0);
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
