// Installs the package outside the checkout, and uses it as its README does.
//
// With ASHLAR_NODE_ADDON the package is made with that addon; without, npm compiles the engine.
"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const { TSC, newFolder } = require("./support");

const ROOT = path.resolve(__dirname, "../../..");
const README = fs.readFileSync(path.join(__dirname, "../README.md"), "utf8");
const [, EXAMPLE, OUTPUT] = README.match(/```js\n(.*?)```.*?```text\n(.*?)```/s);
const NO_ADDON = { ASHLAR_NODE_ADDON: "" };

function attempt(folder, environment, program, ...args) {
  const env = { ...process.env, NODE_PATH: "", ...environment };
  return spawnSync(program, args, { cwd: folder, env, encoding: "utf8" });
}

function run(...command) {
  const result = attempt(...command);
  assert.equal(result.status, 0, `${result.error ?? ""}${result.stdout}${result.stderr}`);
  return result.stdout;
}

// A copy, because packing writes into the tree.
function copySources() {
  const copy = newFolder();
  for (const name of [".gitignore", "CMakeLists.txt", "LICENSE", "package.json", "bindings/node",
    "cmake", "include", "src"]) {
    fs.cpSync(path.join(ROOT, name), path.join(copy, name), { recursive: true });
  }
  return copy;
}

function installAndRunExample(specifier, environment) {
  const project = newFolder();
  fs.mkdirSync(project);
  fs.writeFileSync(path.join(project, "package.json"), "{}");
  run(project, environment, "npm",
    "install", "--prefer-offline", "--no-audit", "--no-fund", specifier);
  fs.writeFileSync(path.join(project, "example.mjs"), EXAMPLE);
  assert.equal(run(project, NO_ADDON, process.execPath, "example.mjs"), OUTPUT);
  return project;
}

test("the package has the project's version", () => {
  const project = fs.readFileSync(path.join(ROOT, "CMakeLists.txt"), "utf8");
  assert.equal(require(`${ROOT}/package.json`).version, project.match(/ashlar VERSION (\S+)/)[1]);
});

test("an old tool stops the build by name", () => {
  for (const [tool, version] of [["node", "v18.20.4"], ["cmake", "cmake version 3.25.1"]]) {
    const bin = newFolder();
    fs.mkdirSync(bin);
    fs.writeFileSync(path.join(bin, tool), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
    const environment = { ...NO_ADDON, PATH: `${bin}:${process.env.PATH}` };
    const build = attempt(ROOT, environment, process.execPath, "bindings/node/build.js");
    assert.equal(build.status, 1);
    assert.match(build.stderr, /but found (Node.js 18.20.4|CMake 3.25.1)/);
  }
});

test("from a tarball", async (t) => {
  const sources = copySources();
  const tarball = run(sources, {}, "npm", "pack").trim().split("\n").at(-1);
  // Installing needs no development packages.
  const noLibraries = { ...NO_ADDON, PKG_CONFIG_LIBDIR: newFolder(), PKG_CONFIG_PATH: "" };
  const project = installAndRunExample(path.join(sources, tarball), noLibraries);
  const installed = path.join(project, "node_modules/ashlar");
  const addon = path.join(installed, `build/addon/${process.platform}-${process.arch}.node`);

  await t.test("require and import give the same classes", () => {
    run(project, NO_ADDON, process.execPath, "-e", `import("ashlar").then(({ AshlarLevel }) =>
      require("node:assert").strictEqual(AshlarLevel, require("ashlar").AshlarLevel))`);
  });

  await t.test("it has the files that CMake reads", () => {
    const unwanted = ["TESTS", "TOOLS", "EXAMPLES", "INSTALL"];
    run(project, {}, "cmake", "-S", installed, "-B", newFolder(),
      ...unwanted.map((part) => `-DASHLAR_${part}=OFF`));
  });

  await t.test("the types compile", () => {
    const files = ["usage.mts", "usage.cts"];
    for (const file of files) fs.copyFileSync(`${__dirname}/usage.mts`, path.join(project, file));
    const typeRoots = path.resolve(require.resolve("@types/node/package.json"), "../..");
    run(project, {}, process.execPath, TSC,
      "--strict", "--noEmit", "--module", "node16", "--lib", "esnext", "--typeRoots", typeRoots,
      "--types", "node", ...files);
  });

  await t.test("a missing library gives the line that installs it", () => {
    const binary = fs.readFileSync(addon);
    binary.write("libgone", binary.indexOf("libisal.so"));
    fs.writeFileSync(addon, binary);
    const load = attempt(project, NO_ADDON, process.execPath, "example.mjs");
    assert.match(load.stderr, /libgone\.so.*sudo apt-get install libisal-dev/s);
    const build = attempt(project, noLibraries, "npm", "rebuild", "ashlar");
    assert.notEqual(build.status, 0);
    assert.match(build.stderr, /sudo apt-get install libisal-dev/);
  });

  await t.test("a binary that does not load is rebuilt", () => {
    run(project, {}, "npm", "rebuild", "ashlar");
    fs.rmSync(path.join(project, "shop"), { recursive: true });
    assert.equal(run(project, NO_ADDON, process.execPath, "example.mjs"), OUTPUT);
  });
});

test("from a git URL", { skip: process.env.ASHLAR_NODE_ADDON && "in the long suite" }, () => {
  const sources = copySources();
  const git = (...args) => run(sources, {}, "git", "-c", "user.name=Test", "-c",
    "user.email=test@example.invalid", "-c", "commit.gpgSign=false", ...args);
  git("init");
  git("add", ".");
  git("commit", "--message=Sources");
  installAndRunExample(`git+file://${sources}`, {});
});
