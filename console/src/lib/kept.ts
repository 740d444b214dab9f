// State that outlasts a change of view, but not the login.
import { useState } from "preact/hooks";
import { session } from "./http";

const kept = new Map<string, unknown>();
session.subscribe(() => kept.clear());

/** As useState(), but it starts with the last value that was set under the name, if there is one. */
export function useKept<T>(name: string | undefined, initial: T): [T, (value: T) => void] {
  const [value, setValue] = useState(name && kept.has(name) ? (kept.get(name) as T) : initial);
  const keep = (changed: T) => {
    if (name) kept.set(name, changed);
    setValue(changed);
  };
  return [value, keep];
}
