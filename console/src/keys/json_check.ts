// Asks before a value that is meant as a document is saved in a form that queries would skip.
import { useState } from "preact/hooks";
import { type Bytes, decode } from "../lib/bytes";
import { documentProblem, looksLikeContainer } from "../lib/json";
import { type Draft, bytesOf } from "./bytes_field";

function problemOf(bytes: Bytes): string | null {
  const text = decode(bytes);
  return text === null ? "it is not UTF-8" : documentProblem(text);
}

const beginsAsJson = (bytes: Bytes) => looksLikeContainer(new TextDecoder().decode(bytes));

/** check() throws once for each such draft. `isAsking` says that the next call will pass. */
export function useJsonCheck(draft: Draft, old?: Bytes) {
  const [questioned, setQuestioned] = useState<Draft>();
  const check = () => {
    const bytes = bytesOf(draft);
    // Text such as "[INFO] started" was no document before either.
    const isMeant = old && beginsAsJson(old) ? problemOf(old) === null : beginsAsJson(bytes);
    const problem = isMeant && questioned !== draft && problemOf(bytes);
    if (!problem) return;
    setQuestioned(draft);
    throw new Error(
      `Not a valid JSON document: ${problem}. Save it as text, which queries and indexes skip?`,
    );
  };
  return { check, isAsking: questioned === draft };
}
