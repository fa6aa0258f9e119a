// Numbers and times as people read them.

const threeDigits = new Intl.NumberFormat("en", {maximumSignificantDigits: 3});
const whole = new Intl.NumberFormat("en", {maximumFractionDigits: 0});
const compact = new Intl.NumberFormat("en", {notation: "compact", maximumSignificantDigits: 3});
const SPACE = "\u00a0";  // a number stays on one line with its unit

function scaled(value, step, units) {
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; unit++) value /= step;
  return threeDigits.format(value) + SPACE + units[unit];
}

export const count = (value) => whole.format(value);
export const rate = (value) => value < 10 ? String(Number(value.toFixed(1))) : threeDigits.format(value);
export const short = (value) => compact.format(value);
export const bytes = (value) => scaled(value, 1024, ["B", "KB", "MB", "GB", "TB"]);
export const nanoseconds = (value) => scaled(value, 1000, ["ns", "µs", "ms", "s"]);
// It rounds down, so that 100 % means all.
export const percent = (share) => Math.floor(share * 1000 + 1e-6) / 10 + SPACE + "%";
export const factor = (value) => value.toFixed(2);
export const command = (name) => name.toUpperCase().replace("|", " ");
export const amount = (value, word) => `${count(value)} ${word}${value === 1 ? "" : "s"}`;

export function span(seconds) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([each]) => seconds >= 2 * each) ?? [1, "s"];
  return Math.floor(seconds / size) + SPACE + unit;
}

export function clock(time, withSeconds = true) {
  return new Date(time).toTimeString().slice(0, withSeconds ? 8 : 5);
}
