// Type-checks the package's own JavaScript. package.test.js checks the types that users see.
"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const { TSC, newFolder } = require("./support");

const LIBRARY = path.resolve(__dirname, "../lib");

test("tsc accepts lib/", () => {
  // tsc ignores NODE_PATH, so it gets a copy beside the packages.
  const copy = newFolder();
  fs.cpSync(LIBRARY, copy, { recursive: true });
  const files = fs.readdirSync(copy).filter((name) => /\.m?js$/.test(name));
  fs.symlinkSync(path.resolve(TSC, "../../.."), path.join(copy, "node_modules"));
  const result = spawnSync(process.execPath, [TSC, "--noEmit", "--allowJs", "--checkJs", "--strict",
    "--noImplicitAny", "false", "--useUnknownInCatchVariables", "false", "--skipLibCheck",
    "--module", "nodenext", "--lib", "esnext", "--types", "node", ...files],
  { cwd: copy, encoding: "utf8" });
  assert.equal(result.status, 0, result.stdout + result.stderr);
});

test("native.d.ts declares exactly the addon's functions", () => {
  const declarations = fs.readFileSync(path.join(LIBRARY, "native.d.ts"), "utf8");
  assert.deepEqual(declarations.match(/(?<=^export function )\w+/gm).sort(),
    Object.keys(require("../lib/native")).sort());
});
