// Numbers for people to read.

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const rounded = (n: number) => String(n >= 100 ? Math.round(n) : Number(n.toPrecision(3)));

export const count = (n: number) => whole.format(n);
export const brief = (n: number) => short.format(n < 10 ? Math.round(n * 10) / 10 : n);
export const plural = (n: number, one: string, many = one + "s") =>
  `${count(n)} ${n === 1 ? one : many}`;

export function size(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${rounded(bytes / 1024 ** power)} ${units[power]}`;
}

export function duration(seconds: number): string {
  if (seconds === 0) return "0 s";
  if (seconds < 1e-3) return `${rounded(seconds * 1e6)} µs`;
  if (seconds < 1) return `${rounded(seconds * 1e3)} ms`;
  return seconds < 60 ? `${rounded(seconds)} s` : span(seconds);
}

/** Whole seconds in their two largest units, such as "3 h 20 min". */
export function span(seconds: number): string {
  const [s, min, h, d] = [1, 60, 3600, 86400].map((unit) => Math.floor(seconds / unit));
  if (d >= 730) return `${count(d / 365.25)} years`;
  if (d > 0) return `${d} d ${h % 24} h`;
  if (h > 0) return `${h} h ${min % 60} min`;
  return min > 0 ? `${min} min ${s % 60} s` : `${s} s`;
}

export const clock = (unixMs: number) => new Date(unixMs).toLocaleTimeString("en-GB");

export function date(unixMs: number): string {
  const time = new Date(unixMs);
  return isNaN(time.getTime())
    ? "the far future"
    : time.toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });
}

export const sum = (numbers: number[]) => numbers.reduce((total, n) => total + n, 0);
