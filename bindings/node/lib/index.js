// The package's CommonJS entry point. docs/BINDINGS.md is the reference.
"use strict";

const { AshlarLevel, open, restoreBackup } = require("./database");

module.exports = { AshlarLevel, open, restoreBackup };
