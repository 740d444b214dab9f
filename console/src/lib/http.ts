// Requests to the admin port, the session, and whether the server can be reached.
import { Store } from "./store";

const TOKEN_KEY = "ashlar-token";
// The server gives a pipeline 30 s.
const TIMEOUT_MS = 35_000;

export type Session =
  | { state: "unknown" }
  | { state: "out"; hasExpired: boolean }
  | { state: "in"; user: string; hasToken: boolean };

export const session = new Store<Session>({ state: "unknown" });
export const isReachable = new Store(true);

export class Unreachable extends Error {
  constructor() {
    super("The server did not answer.");
  }
}

export class HttpError extends Error {
  constructor(
    readonly status: number,
    body: string,
  ) {
    super(HttpError.messageIn(body) ?? `The server answered with status ${status}.`);
  }

  private static messageIn(body: string): string | undefined {
    try {
      return (JSON.parse(body) as { error?: string }).error;
    } catch {
      return undefined;
    }
  }
}

async function exchange(path: string, body: unknown, timeoutMs: number) {
  const token = sessionStorage.getItem(TOKEN_KEY);
  const headers = new Headers(token === null ? {} : { Authorization: `Bearer ${token}` });
  if (body !== undefined) headers.set("Content-Type", "application/json");
  try {
    const response = await fetch(`api/${path}`, {
      method: body === undefined ? "GET" : "POST",
      body: JSON.stringify(body),
      headers,
      cache: "no-store",
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await response.text();
    isReachable.set(true);
    return { status: response.status, text };
  } catch {
    isReachable.set(false);
    throw new Unreachable();
  }
}

function endSession(hasExpired: boolean) {
  sessionStorage.removeItem(TOKEN_KEY);
  if (session.value.state !== "out") session.set({ state: "out", hasExpired });
}

/** A POST if there is a body. Returns the response's text, or throws. */
export async function request(path: string, body?: unknown, timeoutMs = TIMEOUT_MS) {
  const { status, text } = await exchange(path, body, timeoutMs);
  if (status === 401) endSession(session.value.state === "in");
  if (status >= 300) throw new HttpError(status, text);
  return text;
}

export async function resumeSession() {
  const { user } = JSON.parse(await request("session")) as { user: string };
  session.set({ state: "in", user, hasToken: sessionStorage.getItem(TOKEN_KEY) !== null });
}

export async function logIn(user: string, password: string) {
  const { token } = JSON.parse(await request("login", { user, password })) as { token: string };
  sessionStorage.setItem(TOKEN_KEY, token);
  await resumeSession();
}

export async function logOut() {
  // The token is forgotten even if the server cannot be told.
  if (sessionStorage.getItem(TOKEN_KEY) !== null) await request("logout", {}).catch(() => "");
  endSession(false);
}
