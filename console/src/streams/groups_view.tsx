// A stream's groups, and the consumers and pending entries of one of them.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Place } from "../keys/change";
import { type Bytes, equal, fromEscaped, head, toEscaped } from "../lib/bytes";
import { count, duration } from "../lib/format";
import { useLoad } from "../lib/load";
import { type Route, link } from "../lib/route";
import { isReplica, serverInfo } from "../lib/server";
import { Button } from "../ui/controls";
import { Icon } from "../ui/icon";
import { Badge, Card, Page, Table } from "../ui/layout";
import { Pager, usePages } from "../ui/pager";
import { Await, Empty } from "../ui/states";
import { Stored } from "../ui/stored";
import {
  AcknowledgeDialog,
  ClaimDialog,
  DeleteConsumerDialog,
  DeleteGroupDialog,
  type Editing,
  NewGroupDialog,
  PositionDialog,
} from "./group_dialogs";
import {
  type Consumer,
  type Group,
  type PendingEntry,
  readConsumers,
  readGroups,
  readPending,
} from "./groups";

const POLLING = { periodMs: 2000, keepsData: true };
const MAXIMUM_CONSUMERS = 100;

interface Context {
  editing: Editing;
  /** The data is read again when this changes. */
  revision: number;
  /** False on a replica. */
  open: ((dialog: ComponentChildren) => void) | false;
  linkWith: (changes: Route["parameters"]) => string;
}

const labelOf = (name: Bytes) => toEscaped(head(name, 40));
const idCell = (id: string) => <span class="mono nowrap">{id}</span>;

const nameCell = (name: Bytes, href: string, selected?: Bytes) => (
  <a class="choice" href={href} aria-current={selected !== undefined && equal(name, selected)}>
    <Stored value={name} />
  </a>
);

const groupRow = ({ editing, open, linkWith }: Context, group: Group, selected?: Bytes) => [
  nameCell(group.name, linkWith({ group: toEscaped(group.name), consumer: undefined }), selected),
  group.lag === null ? <span class="muted">unknown</span> : count(group.lag),
  count(group.pending),
  count(group.consumers),
  idCell(group.lastDelivered),
  open && (
    <div class="actions end">
      <Button
        kind="quiet"
        icon="edit"
        label={`Set the position of ${labelOf(group.name)}`}
        onClick={() => open(<PositionDialog group={group} {...editing} />)}
      />
      <Button
        kind="quiet"
        icon="trash"
        label={`Delete group ${labelOf(group.name)}`}
        onClick={() => open(<DeleteGroupDialog group={group} {...editing} />)}
      />
    </div>
  ),
];

type GroupProps = Context & { group: Bytes; owner?: Bytes };

function Consumers({ editing, revision, open, linkWith, group, owner }: GroupProps) {
  const loaded = useLoad(() => readConsumers(editing.place, group), [revision], POLLING);
  const rowOf = (consumer: Consumer) => [
    nameCell(consumer.name, linkWith({ consumer: toEscaped(consumer.name) }), owner),
    count(consumer.pending),
    duration(consumer.idleMs / 1000),
    open && (
      <div class="actions end">
        <Button
          kind="quiet"
          icon="trash"
          label={`Delete consumer ${labelOf(consumer.name)}`}
          onClick={() => open(<DeleteConsumerDialog {...{ group, consumer }} {...editing} />)}
        />
      </div>
    ),
  ];
  const isCut = (loaded.data?.length ?? 0) > MAXIMUM_CONSUMERS;
  const about = (
    <>
      In the group <Stored value={group} />
      {isCut && `; the ${MAXIMUM_CONSUMERS} with the most pending entries`}
    </>
  );
  return (
    <Card title="Consumers" about={about}>
      <Await loaded={loaded}>
        {(consumers) =>
          consumers.length === 0 ? (
            <Empty icon="topology" title="No consumers yet" />
          ) : (
            <Table
              label="Consumers"
              columns={["Name", "Pending", "Idle", ""]}
              numeric={[1, 2]}
              rows={consumers.slice(0, MAXIMUM_CONSUMERS).map(rowOf)}
            />
          )
        }
      </Await>
    </Card>
  );
}

function Pending({ editing, revision, open, linkWith, group, owner }: GroupProps) {
  const read = (start: string) => readPending(editing.place, group, start, owner);
  const { loaded, steps } = usePages("-", read, [revision], POLLING);
  const rowOf = (entry: PendingEntry) => [
    idCell(entry.id),
    <Stored value={entry.consumer} />,
    duration(entry.idleMs / 1000),
    count(entry.deliveries),
    open && (
      <div class="actions end">
        <Button
          kind="quiet"
          label={`Claim ${entry.id}`}
          onClick={() => open(<ClaimDialog {...{ group, entry }} {...editing} />)}
        >
          Claim
        </Button>
        <Button
          kind="quiet"
          label={`Acknowledge ${entry.id}`}
          onClick={() => open(<AcknowledgeDialog {...{ group, entry }} {...editing} />)}
        >
          Ack
        </Button>
      </div>
    ),
  ];
  return (
    <Card
      title="Pending entries"
      about={["Delivered", owner && [" to ", <Stored value={owner} />], ", but not acknowledged"]}
      actions={owner && <a href={linkWith({ consumer: undefined })}>All consumers</a>}
    >
      <Await loaded={loaded}>
        {({ entries, next, index }) => (
          <>
            {entries.length === 0 ? (
              <Empty icon="check" title="No pending entries" />
            ) : (
              <Table
                label="Pending entries"
                columns={["ID", "Consumer", "Idle", "Deliveries", ""]}
                numeric={[2, 3]}
                rows={entries.map(rowOf)}
              />
            )}
            {(next !== undefined || index > 0) && (
              <Pager of="pending entries" steps={steps}>
                Page {index + 1}
              </Pager>
            )}
          </>
        )}
      </Await>
    </Card>
  );
}

/** Make a new one for each stream. */
export function GroupsView({
  place,
  parameters,
}: {
  place: Place;
  parameters: Route["parameters"];
}) {
  const [revision, setRevision] = useState(0);
  const [dialog, setDialog] = useState<ComponentChildren>();
  const loaded = useLoad(() => readGroups(place), [revision], POLLING);
  const open = !isReplica(serverInfo.use()) && setDialog;
  const linkWith: Context["linkWith"] = (changes) => link("keys", { ...parameters, ...changes });
  const editing = {
    place,
    onDone: () => setRevision((n) => n + 1),
    onClose: () => setDialog(null),
  };
  const context = { editing, revision, open, linkWith };

  const groups = loaded.data ?? [];
  const named = groups.find(({ name }) => toEscaped(name) === parameters.group);
  const group = (named ?? groups.at(0))?.name;
  const owner = parameters.consumer === undefined ? undefined : fromEscaped(parameters.consumer);

  return (
    <Page
      title="Consumer groups"
      about={["Of the stream ", <Stored value={place.key} />]}
      actions={
        <>
          <a
            class="button"
            href={linkWith({ show: undefined, group: undefined, consumer: undefined })}
          >
            <Icon name="left" />
            Entries
          </a>
          {open ? (
            <Button
              kind="primary"
              icon="plus"
              onClick={() => open(<NewGroupDialog {...editing} />)}
            >
              New group
            </Button>
          ) : (
            <Badge>Read-only replica</Badge>
          )}
        </>
      }
    >
      <Card title="Groups" about="The lag is the number of entries that are not yet delivered.">
        <Await loaded={loaded}>
          {() =>
            groups.length === 0 ? (
              <Empty icon="topology" title="No groups yet" />
            ) : (
              <Table
                label="Groups"
                columns={["Name", "Lag", "Pending", "Consumers", "Last delivered", ""]}
                numeric={[1, 2, 3]}
                rows={groups.map((each) => groupRow(context, each, group))}
              />
            )
          }
        </Await>
      </Card>
      {group && (
        <div class="group" key={toEscaped(group)}>
          <Consumers {...{ group, owner }} {...context} />
          <Pending key={`${owner}`} {...{ group, owner }} {...context} />
        </div>
      )}
      {dialog}
    </Page>
  );
}
