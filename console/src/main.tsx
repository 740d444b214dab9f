import { render } from "preact";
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

function Console() {
  const current = session.use();
  if (current.state === "unknown") return <Connecting />;
  return current.state === "out" ? (
    <Login hasExpired={current.hasExpired} />
  ) : (
    <Shell {...current} />
  );
}

// The script runs before the first paint, so the page never flashes in the other theme.
applyTheme();
addEventListener("DOMContentLoaded", () => render(<Console />, document.body));
