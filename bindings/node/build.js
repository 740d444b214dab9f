// Builds the addon into build/addon/, where the package loads it from. npm runs it before packing,
// and with --if-needed when installing: a tarball's binary is kept if it loads on this machine.
//
// ASHLAR_NODE_ADDON names an addon that is already built. ASHLAR_JOBS limits the compilers.
"use strict";

const { execFileSync, spawnSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { LIBRARIES, PREBUILT, installLine } = require("./lib/system");

const ROOT = path.resolve(__dirname, "../..");
const BUILD = path.join(ROOT, "build/npm");
const MB_PER_JOB = "1536";

function fail(message) {
  console.error(`ashlar: ${message}`);
  process.exit(1);
}

function succeeds(program, args, input) {
  return spawnSync(program, args, { input, stdio: ["pipe", "ignore", "ignore"] }).status === 0;
}

// Returns the Debian packages that a build needs and this machine lacks.
function missingPackages() {
  const compiler = process.env.CXX || "c++";
  const hasProgram = (program) => succeeds(program, ["--version"]);
  const hasHeader = (header) =>
    succeeds("sh", ["-c", `${compiler} -E -x c++ -`], `#include <${header}>\n`);
  const present = {
    "ninja-build": hasProgram("ninja") || hasProgram("make"),
    "pkg-config": hasProgram("pkg-config"),
    "tao-pegtl-dev": hasHeader("tao/pegtl/version.hpp"),
  };
  for (const [module, name] of Object.entries(LIBRARIES)) {
    present[name] = succeeds("pkg-config", ["--exists", module]);
  }
  return Object.keys(present).filter((name) => !present[name]);
}

// Writes to standard error, because `npm pack` prints the tarball's name on standard output.
function cmake(...args) {
  const env = { CCACHE_BASEDIR: ROOT, CCACHE_NOHASHDIR: "1", ...process.env };
  if (spawnSync("cmake", args, { env, stdio: ["ignore", 2, 2] }).status !== 0) {
    fail("the build failed; see the output above.");
  }
}

function requireTools(...tools) {
  const script = path.join(ROOT, "cmake/check_tools");
  if (spawnSync("sh", [script, ...tools], { stdio: "inherit" }).status !== 0) process.exit(1);
}

function compile() {
  requireTools("c++", "cmake");
  const missing = missingPackages();
  if (missing.length > 0) fail(`system packages are missing. ${installLine(missing)}`);
  const jobs = process.env.ASHLAR_JOBS ||
    Number(execFileSync("sh", [path.join(ROOT, "cmake/build_jobs"), MB_PER_JOB]));
  const unwanted = ["TESTS", "TOOLS", "SERVER", "PYTHON", "EXAMPLES", "INSTALL"];
  const generator = succeeds("ninja", ["--version"]) ? "Ninja" : "Unix Makefiles";
  cmake("-S", ROOT, "-B", BUILD, "-G", generator,
    "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=0",
    "-DASHLAR_PRECOMPILE=ON", "-DASHLAR_NODE=ON", `-DASHLAR_NODE_PROGRAM=${process.execPath}`,
    ...unwanted.map((part) => `-DASHLAR_${part}=OFF`));
  cmake("--build", BUILD, "--target", "ashlar_node", "--parallel", String(jobs));
  return path.join(BUILD, "bindings/node/ashlar.node");
}

// scripts/binding_packages puts an addon's libraries beside it.
function copyLibraries(addon) {
  const [from, to] = [addon, PREBUILT].map((file) => path.resolve(file, "../bundled"));
  if (from === to) return;
  fs.rmSync(to, { recursive: true, force: true });
  if (fs.existsSync(from)) fs.cpSync(from, to, { recursive: true });
}

function main() {
  requireTools("node");
  const loads = () => succeeds(process.execPath, ["-e", "require(process.argv[1])", PREBUILT]);
  if (process.argv.includes("--if-needed") && loads()) return;
  const addon = process.env.ASHLAR_NODE_ADDON || compile();
  fs.mkdirSync(path.dirname(PREBUILT), { recursive: true });
  copyLibraries(addon);
  // A running process may have the old file mapped.
  fs.copyFileSync(addon, `${PREBUILT}.new`);
  fs.renameSync(`${PREBUILT}.new`, PREBUILT);
  if (path.basename(path.dirname(ROOT)) === "node_modules") {
    fs.rmSync(BUILD, { recursive: true, force: true });
  }
}

main();
