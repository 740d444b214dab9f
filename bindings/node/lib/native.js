// Loads the addon. ASHLAR_NODE_ADDON names another one, such as that of a CMake build.
"use strict";

const path = require("node:path");
const { LIBRARIES, PREBUILT, installLine } = require("./system");

try {
  module.exports = require(path.resolve(process.env.ASHLAR_NODE_ADDON || PREBUILT));
} catch (cause) {
  const advice = cause.code === "MODULE_NOT_FOUND"
    ? "Build it with `npm rebuild ashlar`, or with `npm run prepare` in a checkout."
    : `${installLine(Object.values(LIBRARIES))}\nand then \`npm rebuild ashlar\`.`;
  const message = `ashlar cannot load its addon: ${cause.message.split("\n")[0]}\n${advice}`;
  throw Object.assign(new Error(message, { cause }), { code: "ASHLAR_NOT_LOADED" });
}
