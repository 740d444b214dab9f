// Loading and polling. Nothing is requested while the tab is hidden.
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { isDenied } from "./commands";
import { LoginRequired, Unreachable, session } from "./http";

const RETRY_MS = 1000;

export interface Loaded<T> {
  /** The last result. It stays after an error. */
  data?: T;
  error?: Error;
  reload: () => void;
}

export const asError = (thrown: unknown) =>
  thrown instanceof Error ? thrown : new Error(String(thrown));

/** Repeats `step` after the milliseconds that it returns. Returns a function that ends this. */
function repeatWhileVisible(step: () => Promise<number | undefined>): () => void {
  const ended = new AbortController();
  let timer = 0;
  const next = async () => {
    if (document.hidden) {
      document.addEventListener("visibilitychange", next, { once: true, signal: ended.signal });
      return;
    }
    const pauseMs = await step();
    if (pauseMs !== undefined && !ended.signal.aborted) timer = setTimeout(next, pauseMs);
  };
  void next();
  return () => {
    ended.abort();
    clearTimeout(timer);
  };
}

export interface LoadOptions {
  /** The pause between two loads. Without it there is one. */
  periodMs?: number;
  /** Old data stays until that of new inputs arrives, so that controls keep the focus. */
  keepsData?: boolean;
}

/**
 * Calls `load` when `inputs` change. It tries again while the server is unreachable or wants a
 * login, and stops polling if the user lacks the permission.
 */
export function useLoad<T>(
  load: () => Promise<T>,
  inputs: unknown[],
  options: LoadOptions = {},
): Loaded<T> {
  const { periodMs, keepsData } = options;
  const subject = useMemo(() => ({}), inputs);
  const [result, setResult] = useState<{ subject?: object; data?: T; error?: Error }>({});
  const [round, setRound] = useState(0);
  const latestLoad = useRef(load);
  latestLoad.current = load;

  useLayoutEffect(() => {
    let isCurrent = true;
    const end = repeatWhileVisible(async () => {
      if (session.value.state === "out") return RETRY_MS;
      try {
        const data = await latestLoad.current();
        if (isCurrent) setResult({ subject, data });
        return periodMs;
      } catch (thrown) {
        const error = asError(thrown);
        if (error instanceof LoginRequired) return RETRY_MS;
        if (isCurrent)
          setResult((old) => ({ ...(old.subject === subject && old), subject, error }));
        if (error instanceof Unreachable) return RETRY_MS;
        return isDenied(error) ? undefined : periodMs;
      }
    });
    return () => {
      isCurrent = false;
      end();
    };
  }, [subject, round, periodMs]);

  const shown = result.subject === subject ? result : keepsData && { data: result.data };
  return { ...shown, reload: () => setRound((n) => n + 1) };
}
