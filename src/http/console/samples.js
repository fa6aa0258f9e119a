// Asks the server, and keeps the samples of the plots.

const TIMEOUT_MS = 5000, PROBE_TIMEOUT_MS = 1000;
const SECONDS_KEPT = 600, MINUTES_KEPT = 1440;

// A browser holds back the status 401 while it shows its login dialog. It shows none for a request without credentials.
async function refusalBehind(error, url) {
  if (error.name !== "TimeoutError") throw error;
  const answer = await fetch(url, {credentials: "omit", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS)});
  if (answer.status !== 401) throw error;
  return answer;
}

// If the server has answered with an error, what this throws has the `status`.
export async function ask(name) {
  // Without user and password, which the page's address may hold and fetch() refuses.
  const url = new URL(`console/${name}`, location.origin + location.pathname);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const answer = await fetch(url, {signal}).catch((error) => refusalBehind(error, url));
  if (!answer.ok) throw Object.assign(new Error(await answer.text()), {status: answer.status});
  return answer.json();
}

// A sample has a field for each series of the server, by its name in INFO. Counters are rates a second.
class Samples {
  constructor(name, most) {
    this.name = name;
    this.most = most;
    this.all = [];
  }

  async refresh(query) {
    const {series, samples} = await ask(`${this.name}.json?after=${this.all.at(-1)?.serial ?? 0}${query}`);
    for (const {values, commands, errors, waiting, parts, ...sample} of samples) {
      series.forEach((name, i) => sample[name] = values[i]);
      this.all.push({...sample, commands: new Map(commands), errors: new Map(errors), waiting: new Map(waiting),
                     parts: new Map(parts)});
    }
    this.all = this.all.slice(-this.most);
  }
}

// The samples of the server, or of the map that `query` names.
export class Timeline {
  constructor(query = "") {
    this.query = query;
    this.seconds = new Samples("seconds", SECONDS_KEPT);
    this.minutes = new Samples("minutes", MINUTES_KEPT);
  }

  async refresh({server}, spanMinutes) {
    if (server.run !== this.run) [this.seconds.all, this.minutes.all] = [[], []];  // the server has restarted
    this.run = server.run;
    await this.seconds.refresh(this.query);
    if (spanMinutes * 60 > SECONDS_KEPT) await this.minutes.refresh(this.query);
  }

  lastMinute() {
    return this.minutes.all.at(-1)?.serial ?? 0;
  }

  // A long span has minutes, and after the last complete one the seconds since.
  between(from, to) {
    const all = to - from <= SECONDS_KEPT * 1000 ? this.seconds.all :
        [...this.minutes.all, ...this.seconds.all.filter(({serial}) => serial > this.lastMinute())];
    return all.filter(({time}) => time > from && time <= to);
  }
}

export const sum = (items, valueOf) => items.reduce((total, item) => total + valueOf(item), 0);
export const most = (items, valueOf) => items.reduce((top, item) => Math.max(top, valueOf(item) ?? 0), 0);

// The shortest duration of a row of the heat map, in nanoseconds. It follows DurationHistogram of the server.
export const rowStart = (row) => (16 + 4 * (row % 4)) * 2 ** Math.floor(row / 4) - 16;

// The duration that this share of the samples' `requests` or `durations` did not exceed; null: there were none.
export function percentile(samples, field, share) {
  const rows = samples.flatMap((sample) => sample[field]).sort(([a], [b]) => a - b);
  let left = share * sum(rows, ([, calls]) => calls);
  const found = rows.find(([, calls]) => (left -= calls) <= 0);
  return found ? rowStart(found[0] + 1) : null;
}

// null: nothing was read.
export function hitRatio(samples) {
  const hits = sum(samples, (sample) => sample.keyspace_hits);
  const reads = hits + sum(samples, (sample) => sample.keyspace_misses);
  return reads > 0 ? hits / reads : null;
}
