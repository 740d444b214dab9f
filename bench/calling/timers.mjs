// The runner of bench/timers for Node: timers.mjs FOLDER WORK DOCUMENTS. It prints the delay.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "./ashlar.mjs";

const TIMER_MS = 2;
const [folder, work] = process.argv.slice(2);
const documents = Number(process.argv[4]);

/** @param {{get(key: string): Promise<unknown>}} store */
async function gets(store) {
  for (let n = 0; n < 1e6; n++) await store.get(`d:${String(n % documents).padStart(5, "0")}`);
}

/** @param {{iterator(prefix: string): AsyncIterable<unknown>}} store */
async function scan(store) {
  let count = 0;
  for await (const entry of store.iterator("d:")) count += Number(Boolean(entry));
  assert.equal(count, documents);
}

await using db = await connect(folder, { valueEncoding: "json" });
/** @type {Record<string, () => Promise<unknown>>} */
const works = { idle: () => sleep(3000), gets: () => gets(db), scan: () => scan(db),
  transaction: () => db.transaction(gets), transaction_scan: () => db.transaction(scan) };
let [worst, last] = [0, performance.now()];
function note() {
  worst = Math.max(worst, performance.now() - last - TIMER_MS);
  last = performance.now();
}
const timer = setInterval(note, TIMER_MS);
await works[work]();
note();
clearInterval(timer);
console.log(worst.toFixed(1));
