import { useEffect, useState } from "preact/hooks";
import { HttpError, LoginRequired, logIn } from "./lib/http";
import { asError } from "./lib/load";
import { Button, Field, Form } from "./ui/controls";
import { Notice, Problem } from "./ui/states";

function explain(thrown: unknown): Error {
  if (thrown instanceof LoginRequired) return new Error("The user or the password is wrong.");
  if (thrown instanceof HttpError && thrown.status === 429)
    return new Error("There were too many attempts. Wait a moment, and try again.");
  return asError(thrown);
}

export function Login({ hasExpired, lastUser }: { hasExpired: boolean; lastUser?: string }) {
  const [user, setUser] = useState(lastUser ?? "default");
  const [password, setPassword] = useState("");
  const [error, setError] = useState<Error>();
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    const { title } = document;
    document.title = "Log in · Ashlar";
    if (document.activeElement === document.body)
      document.querySelector<HTMLElement>("[type=password]")?.focus();
    return () => void (document.title = title);
  }, []);

  const submit = async () => {
    setBusy(true);
    setError(undefined);
    try {
      await logIn(user, password);
    } catch (thrown) {
      setError(explain(thrown));
      setBusy(false);
    }
  };

  return (
    <main class="login">
      <Form class="card" onSubmit={submit}>
        <header>
          <img src="icon.svg" alt="" width="40" height="40" />
          <h1>Log in to Ashlar</h1>
          <p class="muted">Use the password of your Redis clients.</p>
        </header>
        {error ? (
          <Problem error={error} />
        ) : (
          hasExpired && <Notice tone="warn">Your session has ended. Log in again.</Notice>
        )}
        <Field label="User" required autocomplete="username" value={user} onChange={setUser} />
        <Field
          label="Password"
          type="password"
          autocomplete="current-password"
          value={password}
          onChange={setPassword}
        />
        <Button kind="primary" isDisabled={isBusy}>
          Log in
        </Button>
      </Form>
    </main>
  );
}
