import * as ashlar from "./index.js";

export * from "./index.js";
export default ashlar;
