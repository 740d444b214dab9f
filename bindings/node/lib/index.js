// The package's CommonJS entry point. docs/reference/NODE.md is the reference.
"use strict";

const { AshlarLevel, connect, open, restoreBackup } = require("./database");

module.exports = { AshlarLevel, connect, open, restoreBackup };
