// What the addon needs from the system, and where the package keeps it.
"use strict";

const path = require("node:path");

// The Debian package of each pkg-config module that the engine links. Unlike the names of the
// run-time packages, which they depend on, these are the same in every release.
const LIBRARIES = {
  "libisal": "libisal-dev",
  "libxxhash": "libxxhash-dev",
  "libmd": "libmd-dev",
  "libtommath": "libtommath-dev",
  "liblz4": "liblz4-dev",
  "libzstd": "libzstd-dev",
  "snappy": "libsnappy-dev",
  "simdjson": "libsimdjson-dev",
  "re2": "libre2-dev",
  "icu-i18n": "libicu-dev",
};

const PREBUILT =
  path.join(__dirname, `../../../build/addon/${process.platform}-${process.arch}.node`);

function installLine(packages) {
  return `On Debian or Ubuntu, run:\n\n    sudo apt-get install ${packages.join(" ")}\n`;
}

module.exports = { LIBRARIES, PREBUILT, installLine };
