// What a view shows instead of its data.
import type { ComponentChildren } from "preact";
import { CommandError, isDenied } from "../lib/commands";
import { Unreachable } from "../lib/http";
import type { Loaded } from "../lib/load";
import { Button } from "./controls";
import { Icon, type IconName } from "./icon";
import { Visible } from "./stored";

export const Empty = (props: { icon: IconName; title: string; children?: ComponentChildren }) => (
  <div class="empty">
    <Icon name={props.icon} />
    <strong>{props.title}</strong>
    <div>{props.children}</div>
  </div>
);

export const Loading = () => (
  <div class="loading" role="status">
    <span class="spinner" />
    Loading…
  </div>
);

function explanationOf(error: Error): string {
  if (!(error instanceof CommandError)) return error.message;
  if (isDenied(error)) return `Your user is not allowed to do this: ${error.detail}`;
  if (error.code === "READONLY") return "This server is a read-only replica. Write to its primary.";
  return error.code === "ERR" ? error.detail : error.message;
}

export const Notice = (props: {
  tone: "warn" | "bad";
  icon?: IconName;
  children: ComponentChildren;
}) => (
  <div class={`notice ${props.tone}`} role="alert">
    <Icon name={props.icon ?? "warning"} />
    <div>{props.children}</div>
  </div>
);

export const Problem = ({ error }: { error: Error }) => (
  <Notice tone={isDenied(error) ? "warn" : "bad"} icon={isDenied(error) ? "lock" : "warning"}>
    <Visible value={explanationOf(error)} />
  </Notice>
);

function Failure({ error, retry }: { error: Error; retry: () => void }) {
  if (isDenied(error)) {
    return (
      <Empty icon="lock" title="Your user is not allowed to see this">
        <p>An administrator can grant access in the server's users file.</p>
        <code>
          <Visible value={error.message} />
        </code>
      </Empty>
    );
  }
  return (
    <div role="alert">
      <Empty icon="warning" title="This could not be loaded">
        <p>
          <Visible value={explanationOf(error)} />
        </p>
        <Button icon="reload" onClick={retry}>
          Try again
        </Button>
      </Empty>
    </div>
  );
}

/** Draws the data once it is there. Old data stays while the shell reports a lost server. */
export function Await<T>(props: { loaded: Loaded<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, reload } = props.loaded;
  if (data === undefined) return error ? <Failure error={error} retry={reload} /> : <Loading />;
  return (
    <>
      {error && !(error instanceof Unreachable) && <Problem error={error} />}
      {props.children(data)}
    </>
  );
}
