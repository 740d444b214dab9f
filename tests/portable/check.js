// Uses each library of an installed portable tarball: check.js FOLDER TLS_URL CERTIFICATE.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const { connect, open } = require("ashlar");

const NAMES = ["Adam", "Ärger", "Zoe"]; // in German order, which is not that of their bytes
const GUEST = 'require("ashlar").connect(process.argv[1]).then((db) => db.increment("visits"))';
const TEXT = "stone ".repeat(50);

async function checkFolder(folder, compression) {
  const holder = await connect(folder, { compression, valueEncoding: "json" });
  await Promise.all(Array.from({ length: 10000 }, (_, n) => holder.put(`text:${n}`, TEXT)));
  await Promise.all(NAMES.map((name) => holder.put(`user:${name}`, { name })));
  await holder.compact();
  execFileSync(process.execPath, ["-e", GUEST, folder]);
  assert.equal(await holder.get("visits"), 1);
  await holder.close();

  const db = await open(folder, { valueEncoding: "json" });
  assert.ok(await db.approximateSize("text:", "text;") < 1e6);
  assert.deepEqual([(await db.verify()).problems, await db.get("text:7")], [[], TEXT]);
  const users = await db.find("user:", {}, { sort: "name", collation: "de" }).all();
  assert.deepEqual(users.map(([, { name }]) => name), NAMES);
  assert.equal(await db.countWhere("user:", { name: /^Z.e$/ }), 1);
  await db.close();
}

async function main(folder, url, tlsCaFile) {
  for (const name of ["lz4", "snappy", "zstd"]) await checkFolder(`${folder}/${name}`, name);
  assert.match(fs.readFileSync("/proc/self/maps", "utf8"), /bundled\/libicudata/);
  assert.match(url, /^rediss:/);
  const db = await connect(url, { tlsCaFile });
  await db.put("node", process.version);
  assert.equal(await db.get("node"), process.version);
  await db.close();
  console.log("ok: Node", process.version);
}

main(...process.argv.slice(2));
