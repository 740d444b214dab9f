// The package of this checkout, for the runners.
import { execFileSync } from "node:child_process";
import path from "node:path";

// Node reads NODE_PATH, which leads to abstract-level, only when it starts.
if (!process.env.NODE_PATH) {
  const root = path.resolve(import.meta.dirname, "../..");
  const NODE_PATH = execFileSync(`${root}/scripts/node_packages`,
    ["--optional", `${root}/bindings/node/test`], { encoding: "utf8" }).trim();
  process.execve(process.execPath, process.argv, { ...process.env, NODE_PATH });
}
export const { connect } = await import("../../bindings/node/lib/index.mjs");
