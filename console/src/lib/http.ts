// Requests to the admin port, the session, and whether the server can be reached.
import { Store } from "./store";

const TOKEN_KEY = "ashlar-token";
// The server gives a pipeline 30 s.
const TIMEOUT_MS = 35_000;

interface Account {
  user: string;
  hasToken: boolean;
}

export type Session =
  | { state: "unknown" }
  /** `interrupted` has a dialog open, which stays for the case that the same user logs in again. */
  | { state: "out"; hasExpired: boolean; interrupted?: Account }
  | ({ state: "in" } & Account);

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

/** The server's demand for a login. It comes with 403, so that it is not taken for a proxy's. */
export class LoginRequired extends HttpError {}

/** Whether a proxy cannot reach the server, or the server is starting or stopping. */
const isAway = ({ status, headers }: Response) =>
  status === 502 || (status === 503 && headers.has("Retry-After"));

async function exchange(path: string, body: unknown, timeoutMs: number, stop?: AbortSignal) {
  const timeout = AbortSignal.timeout(timeoutMs);
  // Authorization is left to a reverse proxy.
  const headers = new Headers({ "X-Ashlar-Session": sessionStorage.getItem(TOKEN_KEY) ?? "none" });
  if (body !== undefined) headers.set("Content-Type", "application/json");
  try {
    // A relative URL would inherit a user and password from the page's, which fetch() refuses.
    const response = await fetch(new URL(`api/${path}`, location.origin + location.pathname), {
      method: body === undefined ? "GET" : "POST",
      body: JSON.stringify(body),
      headers,
      cache: "no-store",
      signal: stop ? AbortSignal.any([stop, timeout]) : timeout,
    });
    const text = await response.text();
    if (isAway(response)) throw new Unreachable();
    isReachable.set(true);
    return { status: response.status, headers: response.headers, text };
  } catch {
    stop?.throwIfAborted();
    isReachable.set(false);
    throw new Unreachable();
  }
}

function endSession(hasExpired: boolean) {
  sessionStorage.removeItem(TOKEN_KEY);
  const old = session.value;
  const isEditing = hasExpired && old.state === "in" && document.querySelector("dialog") !== null;
  if (old.state !== "out")
    session.set({ state: "out", hasExpired, interrupted: isEditing ? old : undefined });
}

/** A POST if there is a body. Returns the response's text, or throws. */
export async function request(
  path: string,
  body?: unknown,
  timeoutMs = TIMEOUT_MS,
  stop?: AbortSignal,
) {
  const { status, headers, text } = await exchange(path, body, timeoutMs, stop);
  if (headers.get("WWW-Authenticate") === "Bearer") {
    endSession(session.value.state === "in");
    throw new LoginRequired(status, text);
  }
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
