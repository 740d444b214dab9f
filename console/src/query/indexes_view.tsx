import { useState } from "preact/hooks";
import { type Reply, asArray, asBytes, asNumber, asRecord, asText, run } from "../lib/commands";
import { count } from "../lib/format";
import { useLoad } from "../lib/load";
import { isReplica, serverInfo } from "../lib/server";
import { Button } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Badge, Page, Progress, Table } from "../ui/layout";
import { Await, Empty } from "../ui/states";
import { Stored } from "../ui/stored";
import { announce } from "../ui/toast";
import { NewIndexDialog } from "./new_index";

type Index = Record<string, Reply>;

const ACTIONS = {
  Drop: {
    options: [],
    done: "Index dropped",
    effect: "The documents stay, but queries that used it may be slower.",
  },
  Rebuild: {
    options: ["NOWAIT"],
    done: "Rebuild started",
    effect: "Queries cannot use it until it is ready again.",
  },
};
type Action = keyof typeof ACTIONS;

const readIndexes = async () => asArray(await run(["ASH.INDEX", "LIST"])).map(asRecord);

function State({ index }: { index: Index }) {
  const state = asText(index.state);
  const [done, total] = [asNumber(index.documents_done), asNumber(index.documents_total)];
  return (
    <div class="facts index-state">
      <Badge tone={state === "ready" ? "good" : state === "failed" ? "bad" : "warn"}>{state}</Badge>
      {state === "building" && (
        <>
          <Progress label="Build progress" done={done} total={Math.max(done, total)} />
          <span>
            {count(done)} of about {count(Math.max(done, total))} documents
          </span>
        </>
      )}
      {index.message && <Stored value={asBytes(index.message)} limit={1000} />}
    </div>
  );
}

function Definition({ index }: { index: Index }) {
  const fields = asArray(index.fields)
    .map(asArray)
    .map(([path, order]) => asText(path) + (order === "desc" ? " desc" : ""));
  const where = index.where ? ` where ${asText(index.where)}` : "";
  return (
    <div class="facts">
      <Stored value={fields.join(", ") + where} limit={1000} />
      {Boolean(index.unique) && <Badge>unique</Badge>}
      {Boolean(index.sparse) && <Badge>sparse</Badge>}
      {index.collation && <Badge>collation {asText(index.collation)}</Badge>}
    </div>
  );
}

function ActionDialog(props: {
  verb: Action;
  index: Index;
  onDone: () => void;
  onClose: () => void;
}) {
  const { options, done, effect } = ACTIONS[props.verb];
  const name = asBytes(props.index.name);
  const action = async () => {
    await run(["ASH.INDEX", props.verb, name, ...options]);
    announce(done);
    props.onDone();
  };
  return (
    <Dialog
      title={`${props.verb} index`}
      verb={props.verb}
      isDangerous={props.verb === "Drop"}
      action={action}
      onClose={props.onClose}
    >
      <p>
        {props.verb} <Stored value={name} />? {effect}
      </p>
    </Dialog>
  );
}

export function IndexesView() {
  const canWrite = !isReplica(serverInfo.use());
  const loaded = useLoad(readIndexes, [], { periodMs: 1000 });
  const [open, setOpen] = useState<"new" | { verb: Action; index: Index }>();
  const dialog = { onDone: loaded.reload, onClose: () => setOpen(undefined) };

  const rowOf = (index: Index) => [
    <Stored value={asBytes(index.name)} />,
    index.prefix ? <Stored value={asBytes(index.prefix)} /> : <span class="muted">all keys</span>,
    <Definition index={index} />,
    <State index={index} />,
    count(asNumber(index.entries)),
    canWrite && (
      <div class="actions end">
        <Button
          kind="quiet"
          icon="reload"
          label={`Rebuild ${asText(index.name)}`}
          onClick={() => setOpen({ verb: "Rebuild", index })}
        />
        <Button
          kind="quiet"
          icon="trash"
          label={`Drop ${asText(index.name)}`}
          onClick={() => setOpen({ verb: "Drop", index })}
        />
      </div>
    ),
  ];

  return (
    <Page
      title="Indexes"
      about="Indexes on the fields of JSON documents. Reads and writes continue while one is built."
      actions={
        canWrite ? (
          <Button kind="primary" icon="plus" onClick={() => setOpen("new")}>
            New index
          </Button>
        ) : (
          <Badge>Read-only replica</Badge>
        )
      }
    >
      <div class="card">
        <Await loaded={loaded}>
          {(indexes) =>
            indexes.length === 0 ? (
              <Empty icon="indexes" title="No indexes yet">
                Without one, a query reads every document under its prefix.
              </Empty>
            ) : (
              <Table
                label="Indexes"
                columns={["Name", "Prefix", "Fields", "State", "Entries (est.)", ""]}
                numeric={[4]}
                rows={indexes.map(rowOf)}
              />
            )
          }
        </Await>
      </div>
      {open === "new" ? (
        <NewIndexDialog {...dialog} />
      ) : (
        open && <ActionDialog {...open} {...dialog} />
      )}
    </Page>
  );
}
