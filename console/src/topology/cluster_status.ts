// The reply of ASH.CLUSTER STATUS JSON.
import { asText, run } from "../lib/commands";

export interface ClusterNode {
  id: number;
  client_address: string | null;
  replicas: number;
  leads: number;
  up: boolean;
  leaving: boolean;
  drained: boolean;
  problem: string;
  zone: string | null;
}

/** A Raft group. The leader and its figures are null during an election. */
export interface Group {
  leader: number | null;
  voters: number[];
  learners: number[];
  term: number | null;
  applied: number | null;
  notes: string;
}

export interface Shard extends Group {
  id: number;
  first_slot: number;
  last_slot: number;
}

/** `self` and `meta` are null until the node has joined a cluster. */
export interface ClusterStatus {
  self: number | null;
  nodes: ClusterNode[];
  shards: Shard[];
  meta: Group | null;
  settled: boolean;
  next_step: string | null;
  replicas: number;
  warnings: string[];
}

export const readClusterStatus = async () =>
  JSON.parse(asText(await run(["ASH.CLUSTER", "STATUS", "JSON"]))) as ClusterStatus;
