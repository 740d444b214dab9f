import { render } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { resumeSession, session } from "./lib/http";
import { useLoad } from "./lib/load";
import { applyTheme } from "./lib/theme";
import { Login } from "./login";
import { Shell } from "./shell";
import { Await } from "./ui/states";
import "./styles/base.css";
import "./styles/controls.css";
import "./styles/layout.css";
import "./styles/keys.css";
import "./styles/views.css";
import "./styles/engine.css";
import "./styles/terminal.css";

function Connecting() {
  const loaded = useLoad(resumeSession, []);
  return (
    <main class="login">
      <Await loaded={loaded}>{() => null}</Await>
    </main>
  );
}

/** Hides an open dialog until the user has logged in again. Escape gives that dialog up. */
function LoginCover({ user }: { user: string }) {
  const cover = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = cover.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>("[type=password]")?.focus();
    // Closing returns the focus to the dialog below.
    return () => dialog?.close();
  }, []);
  const giveUp = () => {
    if (session.value.state === "out") session.set({ state: "out", hasExpired: true });
  };
  return (
    <dialog ref={cover} class="cover" aria-label="Log in" onClose={giveUp}>
      <Login hasExpired lastUser={user} />
    </dialog>
  );
}

function Console() {
  const current = session.use();
  if (current.state === "unknown") return <Connecting />;
  const account = current.state === "in" ? current : current.interrupted;
  if (!account) return <Login hasExpired={current.state === "out" && current.hasExpired} />;
  return (
    <>
      <Shell key={account.user} {...account} />
      {current.state === "out" && <LoginCover user={account.user} />}
    </>
  );
}

// The script runs before the first paint, so the page never flashes in the other theme.
applyTheme();
addEventListener("DOMContentLoaded", () => render(<Console />, document.body));
