// The package's CommonJS entry point. docs/reference/NODE.md is the reference.
"use strict";

const { AshlarLevel, connect, memory, newId, open, restoreBackup, words } = require("./database");
const { makeKey, splitKey } = require("./key_parts");

module.exports = {
  AshlarLevel, connect, makeKey, memory, newId, open, restoreBackup, splitKey, words,
};
