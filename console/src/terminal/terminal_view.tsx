import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useKept } from "../lib/kept";
import { asError } from "../lib/load";
import { isCluster, isReplica, serverInfo } from "../lib/server";
import { Button, Form } from "../ui/controls";
import { Badge, Page } from "../ui/layout";
import { Empty, Loading, Problem } from "../ui/states";
import { type Terminal, currentTerminal } from "./terminal";

function Input({ terminal }: { terminal: Terminal }) {
  const running = terminal.running.use();
  const field = useRef<HTMLTextAreaElement>(null);
  const [text, setText] = useKept("command", "");
  // How far back the history is shown, and what was typed before.
  const [recalled, setRecalled] = useState({ steps: 0, draft: "" });
  const [error, setError] = useState<Error>();
  useLayoutEffect(() => field.current?.focus(), []);

  const submit = () => {
    if (running) return;
    try {
      terminal.submit(text);
      setText("");
      setRecalled({ steps: 0, draft: "" });
      setError(undefined);
    } catch (thrown) {
      setError(asError(thrown));
    }
  };
  const recall = (steps: number) => {
    if (steps < 0 || steps > terminal.history.length) return;
    const draft = recalled.steps === 0 ? text : recalled.draft;
    setRecalled({ steps, draft });
    setText(steps === 0 ? draft : terminal.history[terminal.history.length - steps]);
  };
  const onKeyDown = (event: KeyboardEvent & { currentTarget: HTMLTextAreaElement }) => {
    if (event.shiftKey || event.isComposing) return;
    const { selectionStart: caret } = event.currentTarget;
    const [isFirstLine, isLastLine] = [text.slice(0, caret), text.slice(caret)].map(
      (part) => !part.includes("\n"),
    );
    if (event.key === "Enter") submit();
    else if (event.key === "Escape") running?.abort();
    else if (event.key === "ArrowUp" && isFirstLine) recall(recalled.steps + 1);
    else if (event.key === "ArrowDown" && isLastLine) recall(recalled.steps - 1);
    else return;
    event.preventDefault();
  };

  return (
    <>
      {error && <Problem error={error} />}
      <Form class="entry" onSubmit={submit}>
        <span class="mono prompt">{terminal.connection.prompt}</span>
        <div class="field">
          <textarea
            ref={field}
            class="mono"
            aria-label="Command"
            rows={Math.min(text.split("\n").length, 8)}
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            data-search
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
            onKeyDown={onKeyDown}
          />
        </div>
        <Button
          kind={running ? undefined : "primary"}
          onClick={() => (running ? running.abort() : submit())}
        >
          {running ? "Stop" : "Run"}
        </Button>
      </Form>
    </>
  );
}

function Transcript({ terminal }: { terminal: Terminal }) {
  const [entries, running] = [terminal.entries.use(), terminal.running.use()];
  const log = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => log.current?.scrollTo(0, log.current.scrollHeight), [entries, running]);
  return (
    <div ref={log} class="transcript" role="log" aria-label="Replies" tabIndex={0}>
      {entries}
      {running && <Loading />}
      {entries.length === 0 && (
        <Empty icon="terminal" title="Type a command">
          Quote as in redis-cli: <code>SET greeting "hello\n"</code>. <kbd>↑</kbd> and <kbd>↓</kbd>{" "}
          recall earlier commands.
        </Empty>
      )}
    </div>
  );
}

export function TerminalView() {
  const info = serverInfo.use();
  const terminal = currentTerminal.use();
  return (
    <Page
      title="Command line"
      class="fills"
      about={
        isCluster(info)
          ? "Commands follow their keys to any shard. DBSIZE and KEYS cover only this node's slots."
          : "Runs commands as your user. Subscriptions and blocking pops need a Redis client."
      }
      actions={
        <>
          {isReplica(info) && <Badge>Read-only replica</Badge>}
          <Button onClick={() => terminal.entries.set([])}>Clear</Button>
        </>
      }
    >
      <div class="card terminal">
        <Transcript terminal={terminal} />
        <Input terminal={terminal} />
      </div>
    </Page>
  );
}
