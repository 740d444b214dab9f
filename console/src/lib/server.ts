// What kind of server this is, from INFO. The shell keeps it current.
import { asText, run } from "./commands";
import { Store } from "./store";

export type Info = Record<string, string | undefined>;

/** Empty until it is known, and for a user who may not run INFO. */
export const serverInfo = new Store<Info>({});

export const isReplica = (info: Info) => info.role === "slave" && !isCluster(info);
export const isCluster = (info: Info) => info.cluster_enabled === "1";

export function roleOf(info: Info): string {
  if (isCluster(info)) return "Cluster node";
  if (isReplica(info)) return "Replica";
  if (info.role === undefined) return "Server";
  return Number(info.connected_slaves) > 0 ? "Primary" : "Standalone";
}

/** Splits "a=1,b=2", or the lines of INFO. */
export function fieldsOf(text: string, between: string, within: string): Info {
  const pairs = text.split(between).map((field) => field.split(within));
  return Object.fromEntries(pairs.map(([name, ...rest]) => [name, rest.join(within)]));
}

// The section "keyspace" is left out, because it reads keys.
export async function readInfo(): Promise<Info> {
  const text = asText(await run(["INFO", "server", "replication", "cluster"]));
  return fieldsOf(text, "\r\n", ":");
}
