// The package's CommonJS entry point. docs/reference/NODE.md is the reference.
"use strict";

const { AshlarLevel, connect, newId, open, restoreBackup, words } = require("./database");
const { makeKey, splitKey } = require("./key_parts");

module.exports = { AshlarLevel, connect, makeKey, newId, open, restoreBackup, splitKey, words };
