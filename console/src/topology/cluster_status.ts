// Parses ASH.CLUSTER STATUS: two aligned tables and a line of outlook.
import { asText, run } from "../lib/commands";

export interface ClusterNode {
  id: string;
  isSelf: boolean;
  address: string;
  replicas: string;
  leads: string;
  /** "up" or "down", and any remarks. */
  state: string;
}

export interface Shard {
  id: string;
  slots: string;
  firstSlot: number;
  slotCount: number;
  /** "none" during an election. */
  leader: string;
  voters: string[];
  learners: string[];
  term: string;
  applied: string;
  notes: string;
}

export interface ClusterStatus {
  nodes: ClusterNode[];
  shards: Shard[];
  outlook: string;
}

const rowsOf = (table: string) =>
  table
    .split("\n")
    .slice(1)
    .map((line) => line.split(/ {2,}/));

function nodeOf([id, address, , replicas, leads, ...state]: string[]): ClusterNode {
  return {
    id: id.replace("*", ""),
    isSelf: id.endsWith("*"),
    address,
    replicas,
    leads,
    state: state.join(" "),
  };
}

function shardOf([
  id,
  slots,
  leader,
  voters,
  learners,
  term,
  applied,
  notes = "",
]: string[]): Shard {
  const [firstSlot, lastSlot] = slots.split("-").map(Number);
  const members = { voters: voters.split(","), learners: learners.split(",") };
  return {
    id,
    slots,
    firstSlot,
    slotCount: lastSlot - firstSlot + 1,
    leader,
    ...members,
    term,
    applied,
    notes,
  };
}

export async function readClusterStatus(): Promise<ClusterStatus> {
  const text = asText(await run(["ASH.CLUSTER", "STATUS"])).trim();
  const [nodes, shards, outlook] = text.split("\n\n");
  if (outlook === undefined) return { nodes: [], shards: [], outlook: text };
  return { nodes: rowsOf(nodes).map(nodeOf), shards: rowsOf(shards).map(shardOf), outlook };
}
