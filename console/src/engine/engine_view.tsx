import { useState } from "preact/hooks";
import { fromEscaped } from "../lib/bytes";
import { run } from "../lib/commands";
import { count, size, sum } from "../lib/format";
import { HttpError } from "../lib/http";
import { asError, useLoad } from "../lib/load";
import { type Route, link, navigate } from "../lib/route";
import { Button, Select } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Figures, Page } from "../ui/layout";
import { Await, Empty, Notice, Problem } from "../ui/states";
import { Visible } from "../ui/stored";
import { announce } from "../ui/toast";
import { Activity } from "./activity";
import { type Engine, type Picture, readEngine } from "./model";
import { Trace } from "./trace";
import { Tree } from "./tree";

const POLLING = { periodMs: 1000, keepsData: true };
const GATEWAY_TIMEOUT = 504;

function Totals({ engine: { sequence, totals, tiers } }: { engine: Engine }) {
  const hasRatio = totals.flushes > 0 && totals.write_amplification > 0;
  return (
    <Figures
      items={[
        ["Last commit", count(sequence), "its sequence number"],
        [
          "SSTables",
          count(sum(tiers.map(({ tables }) => tables))),
          size(sum(tiers.map(({ bytes }) => bytes))),
        ],
        ["Flushes", count(totals.flushes), `${size(totals.flush_bytes)} written`],
        ["Compactions", count(totals.compactions), `${size(totals.compaction_bytes)} written`],
        [
          "Write amplification",
          hasRatio ? `${totals.write_amplification.toFixed(1)}×` : "–",
          hasRatio ? "disk bytes per byte committed" : "too few writes since the start",
        ],
      ]}
    />
  );
}

function Maintenance({
  onError,
  onDone,
}: {
  onError: (error?: Error) => void;
  onDone: () => void;
}) {
  const [isAsking, setAsking] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const start = async (command: string, done: string) => {
    setBusy(true);
    onError(undefined);
    try {
      await run([command]);
      announce(done);
    } catch (error) {
      if (error instanceof HttpError && error.status === GATEWAY_TIMEOUT)
        announce("The work goes on in the background");
      else onError(asError(error));
    }
    setBusy(false);
    onDone();
  };
  return (
    <>
      <Button isDisabled={isBusy} onClick={() => start("ASH.FLUSH", "Memtables flushed")}>
        Flush now
      </Button>
      <Button isDisabled={isBusy} onClick={() => setAsking(true)}>
        Compact all
      </Button>
      {isAsking && (
        <Dialog
          title="Compact all"
          verb="Compact"
          action={async () => void start("ASH.COMPACT", "Compaction finished")}
          onClose={() => setAsking(false)}
        >
          <p>
            This rewrites the SSTables without their old versions. Reads and writes continue, but a
            large database keeps the disk busy for a while.
          </p>
        </Dialog>
      )}
    </>
  );
}

export function EngineView({ parameters }: Route) {
  const { key = "", db } = parameters;
  const database = Number(db) || 0;
  const [error, setError] = useState<Error>();
  const loaded = useLoad(() => readEngine(database, fromEscaped(key)), [key, database], POLLING);
  const { picture, location: traced, locationError } = loaded.data ?? {};

  // The picture follows the traced key to its shard, until the user chooses another.
  const location = traced?.node === picture?.node ? traced : undefined;
  const shards = picture?.shards ?? [];
  const wanted = parameters.shard ? Number(parameters.shard) : location?.shard;
  const shown: Picture["shards"][number] | undefined =
    shards.find(({ shard }) => shard === wanted) ?? shards[0];
  const versions = location && location.shard === shown?.shard ? location.versions : [];

  const actions = shown && (
    <>
      {shown.shard !== null && (
        <Select
          label="Shard"
          hidesLabel
          options={shards}
          nameOf={({ shard, slots, role }) => `Shard ${shard}, slots ${slots}, ${role}`}
          value={shown}
          onChange={({ shard }) =>
            navigate(link("engine", { ...parameters, shard: String(shard) }))
          }
        />
      )}
      <Maintenance onError={setError} onDone={loaded.reload} />
    </>
  );
  const draw = (engine: Engine) => (
    <>
      {engine.state !== "ok" && (
        <Notice tone="bad">
          <Visible value={engine.state} />
        </Notice>
      )}
      <Totals engine={engine} />
      <div class="engine">
        <Tree key={shown?.shard} engine={engine} versions={versions} />

        <Trace
          name={key}
          database={database}
          loaded={{ data: traced, error: locationError, reload: loaded.reload }}
          onTrace={(name) => navigate(link("engine", { db, key: name || undefined }))}
        />
        <Activity engine={engine} />
      </div>
    </>
  );

  return (
    <Page
      title="Engine"
      about="The log-structured merge tree, live. Data moves from top to bottom."
      actions={actions}
    >
      {error && <Problem error={error} />}
      <Await loaded={loaded}>
        {() =>
          shown?.engine ? (
            draw(shown.engine)
          ) : (
            <Empty
              icon="engine"
              title={
                shown
                  ? "This database is being replaced, or is damaged"
                  : "This node has no shard yet"
              }
            />
          )
        }
      </Await>
    </Page>
  );
}
