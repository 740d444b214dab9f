// Asks before a value that is meant as a document is saved in a form that queries would skip.
import { type Bytes, decode } from "../lib/bytes";
import { documentProblem, looksLikeContainer } from "../lib/json";
import { Question } from "../ui/dialog";

const CHOICE = "Save as text";

function problemOf(bytes: Bytes): string | null {
  const text = decode(bytes);
  return text === null ? "it is not UTF-8" : documentProblem(text);
}

const beginsAsJson = (bytes: Bytes) => looksLikeContainer(new TextDecoder().decode(bytes));

/** Throws a Question, unless the user has accepted it. */
export function checkJson(accepted: Question[], bytes: Bytes, old?: Bytes) {
  // Text such as "[INFO] started" was no document before either.
  const isMeant = old && beginsAsJson(old) ? problemOf(old) === null : beginsAsJson(bytes);
  const problem = isMeant && problemOf(bytes);
  if (!problem || accepted.some(({ choice }) => choice === CHOICE)) return;
  throw new Question(
    `Not a valid JSON document: ${problem}. Save it as text, which queries and indexes skip?`,
    CHOICE,
  );
}
