// The parts of the replies of ASH.ENGINE and ASH.LOCATE that the console draws.
import type { Bytes } from "../lib/bytes";
import { CommandError, type Reply, asText, checked, isError, pipeline } from "../lib/commands";

/** One SSTable, or the sum of `count` neighbours. */
export interface SSTable {
  file: string;
  count: number;
  bytes: number;
  entries: number;
  tombstones: number;
  first_key: string;
  last_key: string;
  resident: boolean;
  compacting: boolean;
  damaged: boolean;
}

export interface Segment {
  file: string;
  capacity: number;
  used: number;
  state: "flushed" | "full" | "active" | "ready";
}

export interface Memtable {
  id: number;
  state: "active" | "immutable" | "flushing";
  entries: number;
  bytes: number;
  fill: number;
}

export interface Partition {
  index: number;
  count: number;
  from: string;
  fragments: SSTable[];
  bottom: SSTable | null;
}

export interface Job {
  id: number;
  kind: "flush" | "compaction";
  reason: string;
  age_ms: number;
  duration_ms: number | null;
  bytes_read: number | null;
  bytes_written: number | null;
}

export interface Engine {
  sequence: number;
  state: string;
  totals: {
    flushes: number;
    flush_bytes: number;
    compactions: number;
    compaction_bytes: number;
    write_amplification: number;
  };
  wal: { end: number; durable: number; segment_count: number; bytes: number; segments: Segment[] };
  memtables: Memtable[];
  tiers: { name: "runs" | "fragments" | "bottom"; tables: number; bytes: number }[];
  run_count: number;
  runs: { run: number; tables: SSTable[] }[];
  partition_count: number;
  partitions: Partition[];
  value_files: { count: number; bytes: number; files: { file: string; bytes: number }[] };
  running: Job[];
  recent: Job[];
}

export interface Picture {
  node: number | null;
  shards: { shard: number | null; slots: string | null; role: string; engine: Engine | null }[];
}

export interface Place {
  tier: "memtable" | "run" | "fragment" | "bottom";
  memtable: number | null;
  file: string | null;
  run: number | null;
  partition: number | null;
}

export interface Version {
  sequence: number;
  kind: "set" | "delete" | "range_delete";
  shadowed: boolean;
  type: string | null;
  bytes: number;
  value: string | null;
  value_file: string | null;
  expires_at_ms: number | null;
  expired: boolean;
  wal: string | null;
  page: number | null;
  place: Place;
}

export interface Location {
  node: number | null;
  shard: number | null;
  status: "live" | "deleted" | "expired" | "absent";
  truncated: boolean;
  searched: { place: Place; result: "found" | "absent" | "filtered" }[];
  versions: Version[];
}

const parsed = <T>(reply: Reply) => JSON.parse(asText(checked(reply))) as T;

/** One request, so that the key's versions match the picture. An empty key is not traced. */
export async function readEngine(database: number, key: Bytes) {
  const locate = key.length > 0 ? [["ASH.LOCATE", key]] : [];
  const [picture, located = null] = await pipeline([["ASH.ENGINE"], ...locate], database);
  return {
    picture: parsed<Picture>(picture),
    location: located === null || isError(located) ? undefined : parsed<Location>(located),
    locationError: isError(located) ? new CommandError(located.error) : undefined,
  };
}
