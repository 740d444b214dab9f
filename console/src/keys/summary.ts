import type { Bytes } from "../lib/bytes";
import { asBytes, asNumber, asText, run, runAll } from "../lib/commands";
import type { Place } from "./change";
import { COLLECTIONS } from "./collections";

export interface Summary extends Place {
  /** "none" if the key does not exist. */
  type: string;
  /** The bytes of a string, or the members of a collection. */
  length: number;
  /** Negative without an expiry. */
  ttlMs: number;
  /** The reply of PEXPIRETIME, as text because it may exceed 2^53. */
  expiresAt: Bytes;
  loadedAtMs: number;
}

export interface EditProps {
  summary: Summary;
  onDone: () => void;
  onClose: (isStale: boolean) => void;
}

export async function readSummary({ database, key }: Place): Promise<Summary> {
  const reads = ["TYPE", "PTTL", "PEXPIRETIME"].map((name) => [name, key]);
  const [typeReply, ttl, expiresAt] = await runAll(reads, database);
  const type = asText(typeReply);
  const loadedAtMs = Date.now();
  const length = asNumber(await run([COLLECTIONS[type]?.sizeCommand ?? "STRLEN", key], database));
  return {
    database,
    key,
    type,
    length,
    ttlMs: asNumber(ttl),
    expiresAt: asBytes(expiresAt),
    loadedAtMs,
  };
}
