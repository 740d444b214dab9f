// The package's ES module entry point. It shares its classes with the CommonJS one.
import ashlar from "./index.js";

export const {
  AshlarLevel, connect, makeKey, memory, newId, open, restoreBackup, splitKey, words,
} = ashlar;
export default ashlar;
