// Reads a stream's consumer groups.
import type { Bytes } from "../lib/bytes";
import { type Reply, asArray, asBytes, asNumber, asRecord, asText, run } from "../lib/commands";
import type { Place } from "../keys/change";

const PAGE_ENTRIES = 50;

export interface Group {
  name: Bytes;
  consumers: number;
  pending: number;
  lastDelivered: string;
  /** Null if the server cannot tell, as after deletions. */
  lag: number | null;
}

export interface Consumer {
  name: Bytes;
  pending: number;
  idleMs: number;
}

export interface PendingEntry {
  id: string;
  consumer: Bytes;
  idleMs: number;
  /** The value of performance.now() when `idleMs` arrived. */
  readAtMs: number;
  deliveries: number;
}

const records = (reply: Reply) => asArray(reply).map(asRecord);

export const readGroups = async ({ database, key }: Place): Promise<Group[]> =>
  records(await run(["XINFO", "GROUPS", key], database)).map((group) => ({
    name: asBytes(group.name),
    consumers: asNumber(group.consumers),
    pending: asNumber(group.pending),
    lastDelivered: asText(group["last-delivered-id"]),
    lag: group.lag === null ? null : asNumber(group.lag),
  }));

/** Those with the most pending entries come first. */
export const readConsumers = async ({ database, key }: Place, group: Bytes): Promise<Consumer[]> =>
  records(await run(["XINFO", "CONSUMERS", key, group], database))
    .map(({ name, pending, idle }) => ({
      name: asBytes(name),
      pending: asNumber(pending),
      idleMs: asNumber(idle),
    }))
    .sort((a, b) => b.pending - a.pending);

/** A page from the ID `start` on, and the start of the next one. */
export async function readPending(place: Place, group: Bytes, start: string, owner?: Bytes) {
  const command = ["XPENDING", place.key, group, start, "+", PAGE_ENTRIES + 1];
  const entries = asArray(await run(owner ? [...command, owner] : command, place.database))
    .map(asArray)
    .map(([id, consumer, idle, deliveries]): PendingEntry => ({
      id: asText(id),
      consumer: asBytes(consumer),
      idleMs: asNumber(idle),
      readAtMs: performance.now(),
      deliveries: asNumber(deliveries),
    }));
  return { entries: entries.slice(0, PAGE_ENTRIES), next: entries.at(PAGE_ENTRIES)?.id };
}
