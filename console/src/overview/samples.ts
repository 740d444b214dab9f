// The recent history of the server's metrics, which the page keeps while it is open.
import { sum } from "../lib/format";
import { request } from "../lib/http";
import { Store } from "../lib/store";

export const HISTORY_SECONDS = 300;
// No rate is computed across a longer pause, as when the tab was hidden.
const LONGEST_INTERVAL_SECONDS = 15;
// A server that takes longer counts as lost.
const TIMEOUT_MS = 10_000;

/** By metric, the values by the text of their labels. */
type Scrape = Map<string, Map<string, number>>;

export interface Sample {
  unixSeconds: number;
  /** Missing after a pause or a restart, as the latencies are without commands. */
  throughput?: number;
  commands?: [name: string, perSecond: number][];
  p50?: number;
  p99?: number;
  clients?: number;
  budget?: number;
  used?: number;
  resident?: number;
  buffers?: number;
}

export const samples = new Store<Sample[]>([]);
let previous: { scrape: Scrape; unixSeconds: number } | undefined;

function parse(text: string): Scrape {
  const scrape: Scrape = new Map();
  for (const [, name, labels = "", value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)/gm)) {
    scrape.set(name, (scrape.get(name) ?? new Map<string, number>()).set(labels, Number(value)));
  }
  return scrape;
}

/** The growth of each series of a counter, by the value of one label. */
function growth(now: Scrape, before: Scrape, name: string, label: string): [string, number][] {
  const pattern = new RegExp(`\\b${label}="([^"]*)"`);
  return [...(now.get(name) ?? [])].map(([labels, value]) => [
    pattern.exec(labels)?.[1] ?? "",
    value - (before.get(name)?.get(labels) ?? 0),
  ]);
}

/** Interpolates within a bucket, like Prometheus. The buckets are cumulative and ascending. */
function quantile(buckets: [string, number][], fraction: number): number | undefined {
  const rank = fraction * (buckets.at(-1)?.[1] ?? 0);
  if (rank <= 0) return undefined;
  const index = buckets.findIndex(([, below]) => below >= rank);
  const [[lowText, lowCount], [highText, highCount]] = [
    buckets[index - 1] ?? ["0", 0],
    buckets[index],
  ];
  const [low, high] = [Number(lowText), Number(highText)];
  return isFinite(high) ? low + ((high - low) * (rank - lowCount)) / (highCount - lowCount) : low;
}

function rates(now: Scrape, before: Scrape, seconds: number): Partial<Sample> {
  const calls = growth(now, before, "ashlar_commands_total", "command");
  const buckets = growth(now, before, "ashlar_command_duration_seconds_bucket", "le");
  if ([...calls, ...buckets].some(([, grown]) => grown < 0)) return {};
  return {
    throughput: sum(calls.map(([, grown]) => grown)) / seconds,
    commands: calls
      .filter(([, grown]) => grown > 0)
      .map(([name, grown]) => [name, grown / seconds]),
    p50: quantile(buckets, 0.5),
    p99: quantile(buckets, 0.99),
  };
}

export async function takeSample() {
  const scrape = parse(await request("metrics", undefined, TIMEOUT_MS));
  const unixSeconds = Date.now() / 1000;
  const seconds = unixSeconds - (previous?.unixSeconds ?? 0);
  // A rate over a very short time would be noise.
  if (seconds >= 0 && seconds < 0.5) return true;
  const gauge = (name: string) => sum([...(scrape.get(`ashlar_${name}`)?.values() ?? [])]);
  const isContinuous = seconds > 0 && seconds <= LONGEST_INTERVAL_SECONDS;
  const kept = samples.value.filter(
    (old) => old.unixSeconds > unixSeconds - HISTORY_SECONDS && old.unixSeconds < unixSeconds,
  );
  if (!isContinuous && kept.length > 0) kept.push({ unixSeconds: unixSeconds - 0.001 });
  kept.push({
    unixSeconds,
    ...(previous && isContinuous && rates(scrape, previous.scrape, seconds)),
    clients: gauge("connected_clients"),
    budget: gauge("memory_budget_bytes"),
    used: gauge("memory_used_bytes"),
    resident: gauge("resident_memory_bytes"),
    buffers: gauge("client_memory_bytes"),
  });
  previous = { scrape, unixSeconds };
  samples.set(kept);
  return true;
}
