// The package's CommonJS entry point. docs/reference/NODE.md is the reference.
"use strict";

const { AshlarLevel, connect, newId, open, restoreBackup, words } = require("./database");

module.exports = { AshlarLevel, connect, newId, open, restoreBackup, words };
