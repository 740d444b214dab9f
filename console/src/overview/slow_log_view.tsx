import { useState } from "preact/hooks";
import {
  type Reply,
  asArray,
  asBytes,
  asNumber,
  asRecord,
  checked,
  pipeline,
  run,
} from "../lib/commands";
import { date, duration } from "../lib/format";
import { useLoad } from "../lib/load";
import { isCluster, serverInfo } from "../lib/server";
import { quoted } from "../terminal/quoting";
import { Button, Field, Segments } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Card, Page, Table } from "../ui/layout";
import { Await, Empty } from "../ui/states";
import { Stored } from "../ui/stored";
import { announce } from "../ui/toast";

const THRESHOLD = "slowlog-log-slower-than";
const MAXIMUM_ENTRIES = 500;
const COMMAND_BYTES = 1000;
const ORDERS = ["Newest", "Slowest"];

function entryOf(reply: Reply) {
  const [, time, micros, words, address, name] = asArray(reply);
  const command = asArray(words).map(asBytes).map(quoted).join(" ");
  return { timeMs: asNumber(time) * 1000, micros: asNumber(micros), command, address, name };
}

async function readLog() {
  const [log, settings] = await pipeline([
    ["SLOWLOG", "GET", MAXIMUM_ENTRIES],
    ["CONFIG", "GET", THRESHOLD],
  ]);
  // A user may be allowed the log, but not CONFIG.
  const threshold = asRecord(settings)[THRESHOLD];
  return {
    entries: asArray(checked(log)).map(entryOf),
    thresholdMicros: threshold === undefined ? undefined : asNumber(threshold),
  };
}

function describe(micros?: number): string | undefined {
  if (micros === undefined) return undefined;
  if (micros < 0) return "The log is turned off.";
  return micros === 0 ? "Every command is logged." : `The threshold is ${duration(micros / 1e6)}.`;
}

const rowOf = ({ timeMs, micros, command, address, name }: ReturnType<typeof entryOf>) => [
  duration(micros / 1e6),
  <div class="logged-command">
    <Stored value={command} limit={COMMAND_BYTES} />
  </div>,
  <span class="nowrap">{date(timeMs)}</span>,
  [address, name].map(
    (part) =>
      part && (
        <div>
          <Stored value={asBytes(part)} />
        </div>
      ),
  ),
];

function ThresholdDialog(props: { micros: number; onDone: () => void; onClose: () => void }) {
  const [initial] = useState(props.micros < 0 ? "" : String(props.micros / 1000));
  const [text, setText] = useState(initial);
  const action = async () => {
    // Another client may have set a threshold meanwhile.
    if (text.trim() === initial) return announce("Nothing was changed");
    const isOff = text.trim() === "";
    if (!isOff && !(Number(text) >= 0)) throw new Error("Give a number of milliseconds from 0.");
    await run(["CONFIG", "SET", THRESHOLD, isOff ? -1 : Math.round(Number(text) * 1000)]);
    announce("Threshold saved");
    props.onDone();
  };
  return (
    <Dialog title="Slow log threshold" verb="Save" action={action} onClose={props.onClose}>
      <Field
        label="Milliseconds"
        hint="Empty turns the log off. The setting lasts until the server restarts."
        inputMode="decimal"
        value={text}
        onChange={setText}
      />
    </Dialog>
  );
}

export function SlowLogView() {
  const place = isCluster(serverInfo.use())
    ? "this node; each node has its own log"
    : "this server";
  const loaded = useLoad(readLog, [], { periodMs: 2000 });
  const [order, setOrder] = useState(ORDERS[0]);
  const [open, setOpen] = useState<"threshold" | "clear">();
  const micros = loaded.data?.thresholdMicros;
  const onClose = () => setOpen(undefined);
  const clear = async () => {
    await run(["SLOWLOG", "RESET"]);
    announce("Slow log cleared");
    loaded.reload();
  };

  return (
    <Page
      title="Slow log"
      about={`The latest commands that took long on ${place}.`}
      actions={
        loaded.data && (
          <>
            {micros !== undefined && (
              <Button icon="clock" onClick={() => setOpen("threshold")}>
                Threshold
              </Button>
            )}
            <Button icon="trash" onClick={() => setOpen("clear")}>
              Clear log
            </Button>
          </>
        )
      }
    >
      <Card
        title="Slow commands"
        about={describe(micros)}
        actions={<Segments label="Order" options={ORDERS} value={order} onChange={setOrder} />}
      >
        <Await loaded={loaded}>
          {({ entries }) =>
            entries.length === 0 ? (
              <Empty icon="clock" title="No slow commands" />
            ) : (
              <Table
                label="Slow commands"
                columns={["Duration", "Command", "Time", "Client"]}
                numeric={[0]}
                rows={[...entries]
                  .sort((a, b) => (order === "Slowest" ? b.micros - a.micros : 0))
                  .map(rowOf)}
              />
            )
          }
        </Await>
      </Card>
      {open === "threshold" && micros !== undefined && (
        <ThresholdDialog micros={micros} onDone={loaded.reload} onClose={onClose} />
      )}
      {open === "clear" && (
        <Dialog
          title="Clear the slow log"
          verb="Clear"
          isDangerous
          action={clear}
          onClose={onClose}
        >
          <p>Remove all entries, for every user?</p>
        </Dialog>
      )}
    </Page>
  );
}
