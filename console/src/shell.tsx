// The frame around the views: navigation, the user, and the state of the connection.
import type { FunctionComponent } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { EngineView } from "./engine/engine_view";
import { KeysView } from "./keys/keys_view";
import { HttpError, isReachable, logOut } from "./lib/http";
import { useLoad } from "./lib/load";
import { type Route, link, route } from "./lib/route";
import { readInfo, roleOf, serverInfo } from "./lib/server";
import { theme, toggleTheme } from "./lib/theme";
import { OverviewView } from "./overview/overview_view";
import { takeSample } from "./overview/samples";
import { SlowLogView } from "./overview/slow_log_view";
import { IndexesView } from "./query/indexes_view";
import { QueryView } from "./query/query_view";
import { TerminalView } from "./terminal/terminal_view";
import { TopologyView } from "./topology/topology_view";
import { Button } from "./ui/controls";
import { Icon, type IconName } from "./ui/icon";
import { Notice, Problem } from "./ui/states";
import { Stored } from "./ui/stored";
import { Toast } from "./ui/toast";

const VIEWS: { title: string; icon: IconName; View: FunctionComponent<Route> }[] = [
  { title: "Overview", icon: "overview", View: OverviewView },
  { title: "Keys", icon: "keys", View: KeysView },
  { title: "Query", icon: "search", View: QueryView },
  { title: "Indexes", icon: "indexes", View: IndexesView },
  { title: "Command line", icon: "terminal", View: TerminalView },
  { title: "Slow log", icon: "clock", View: SlowLogView },
  { title: "Topology", icon: "topology", View: TopologyView },
  { title: "Engine", icon: "engine", View: EngineView },
];

const pathOf = (title: string) => title.toLowerCase().replace(" ", "_");

function focusSearchOnSlash(event: KeyboardEvent) {
  const isTyping = (event.target as Element).closest("input, textarea, select, dialog");
  if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  document.querySelector<HTMLElement>("[data-search]")?.focus();
}

function Account({ user, hasToken }: { user: string; hasToken: boolean }) {
  const info = serverInfo.use();
  const isUp = isReachable.use();
  const isDark = theme.use() === "dark";
  return (
    <div class="account">
      <div class="identity">
        <strong class={`state ${isUp ? "good" : "bad"}`}>
          {isUp ? roleOf(info) : "Disconnected"}
        </strong>
        <span class="muted">
          User <Stored value={user} />
        </span>
      </div>
      <Button
        kind="quiet"
        icon={isDark ? "sun" : "moon"}
        label={`Use the ${isDark ? "light" : "dark"} theme`}
        onClick={toggleTheme}
      />
      <Button
        kind="quiet"
        icon="exit"
        label={hasToken ? "Log out" : "Log in as another user"}
        onClick={logOut}
      />
    </div>
  );
}

export function Shell(account: { user: string; hasToken: boolean }) {
  const current = route.use();
  const isUp = isReachable.use();
  const main = useRef<HTMLElement>(null);
  const active = VIEWS.find(({ title }) => pathOf(title) === current.view) ?? VIEWS[0];
  // The link to another view leads to where the user has left it.
  const places = useRef<Record<string, Route["parameters"]>>({}).current;
  places[active.title] = current.parameters;
  const isOverview = active === VIEWS[0];

  // The samples also notice a lost server, in views that load nothing.
  const sampling = useLoad(takeSample, [], { periodMs: isOverview ? 1000 : 3000 });
  useLoad(async () => serverInfo.set(await readInfo()), [isUp], { periodMs: 5000 });
  useEffect(() => {
    addEventListener("keydown", focusSearchOnSlash);
    return () => {
      removeEventListener("keydown", focusSearchOnSlash);
      serverInfo.set({});
    };
  }, []);
  useEffect(() => {
    document.title = `${active.title} · Ashlar`;
    main.current?.scrollTo(0, 0);
  }, [active]);

  return (
    <div class="shell">
      <button class="button primary skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <header class="sidebar">
        <div class="brand">
          <img src="icon.svg" alt="" width="24" height="24" />
          Ashlar
        </div>
        <nav aria-label="Views">
          {VIEWS.map((view) => (
            <a
              href={link(pathOf(view.title), view === active ? {} : places[view.title])}
              aria-current={view === active ? "page" : undefined}
            >
              <Icon name={view.icon} />
              {view.title}
            </a>
          ))}
        </nav>
        <Account {...account} />
      </header>
      <main ref={main} tabIndex={-1}>
        {!isUp && (
          <Notice tone="bad">
            The server cannot be reached, so this page may be out of date. Reconnecting…
          </Notice>
        )}
        {isOverview && sampling.error instanceof HttpError && <Problem error={sampling.error} />}
        <active.View {...current} />
      </main>
      <Toast />
    </div>
  );
}
