// The changes to a consumer group.
import { useState } from "preact/hooks";
import { BytesField, EMPTY_DRAFT, bytesOf } from "../keys/bytes_field";
import type { Place } from "../keys/change";
import { type Bytes, equal } from "../lib/bytes";
import { type Command, type Reply, asArray, asBytes, chunks, run, write } from "../lib/commands";
import { plural } from "../lib/format";
import { useLoad } from "../lib/load";
import { Field } from "../ui/controls";
import { Dialog, type DialogProps, Question } from "../ui/dialog";
import { Await } from "../ui/states";
import { Stored } from "../ui/stored";
import { announce } from "../ui/toast";
import { type Consumer, type Group, type PendingEntry, readConsumers, readGroups } from "./groups";

export interface Editing {
  place: Place;
  onDone: () => void;
  onClose: () => void;
}

interface CommandDialogProps extends Editing, Omit<DialogProps, "action"> {
  /** May throw, to refuse the form's content. Null if there is nothing to do. */
  command: (accepted: Question[]) => Command | null | Promise<Command>;
  /** What to tell the user, or an Error, for a reply. */
  outcome: (reply: Reply) => string | Error;
}

function CommandDialog({ place, command, outcome, onDone, ...dialog }: CommandDialogProps) {
  const action = async (accepted: Question[]) => {
    const words = await command(accepted);
    const result = words ? outcome(await write(words, place.database)) : "Nothing was changed";
    onDone();
    if (result instanceof Error) throw result;
    announce(result);
  };
  return <Dialog action={action} {...dialog} />;
}

const PositionField = (props: { value: string; onChange: (id: string) => void }) => (
  <Field
    label="Deliver the entries after"
    hint="An ID, 0 for all entries, or $ for new ones only."
    required
    {...props}
  />
);

export function NewGroupDialog(editing: Editing) {
  const [name, setName] = useState(EMPTY_DRAFT);
  const [id, setId] = useState("$");
  const command = () => {
    if (name.text === "") throw new Error("Give the group a name.");
    return ["XGROUP", "CREATE", editing.place.key, bytesOf(name), id.trim()];
  };
  return (
    <CommandDialog
      title="New group"
      verb="Create"
      command={command}
      outcome={() => "Group created"}
      {...editing}
    >
      <BytesField label="Name" value={name} onChange={setName} />
      <PositionField value={id} onChange={setId} />
    </CommandDialog>
  );
}

export function PositionDialog({ group, ...editing }: Editing & { group: Group }) {
  const [id, setId] = useState(group.lastDelivered);
  // The consumers may have moved on, so writing the old position would move the group back.
  const isEdited = id.trim() !== group.lastDelivered;
  return (
    <CommandDialog
      title="Set position"
      verb="Save"
      command={() =>
        isEdited ? ["XGROUP", "SETID", editing.place.key, group.name, id.trim()] : null
      }
      outcome={() => "Position saved"}
      {...editing}
    >
      <p>
        Moving <Stored value={group.name} /> back delivers entries again, and moving it forward
        skips them.
      </p>
      <PositionField value={id} onChange={setId} />
    </CommandDialog>
  );
}

const pendingCount = (entries: number) => plural(entries, "pending entry", "pending entries");

/** Asks again if a deletion would drop more pending entries than its dialog has named. */
const deletion =
  (shown: Group | Consumer, readAll: () => Promise<(Group | Consumer)[]>, command: Command) =>
  async (accepted: Question[]) => {
    const pending = (await readAll()).find(({ name }) => equal(name, shown.name))?.pending ?? 0;
    if (pending <= shown.pending || accepted.length > 0) return command;
    throw new Question(
      `It now has ${pendingCount(pending)}. Nothing was deleted.`,
      "Delete anyway",
    );
  };

export const DeleteGroupDialog = ({ group, ...editing }: Editing & { group: Group }) => (
  <CommandDialog
    title="Delete group"
    verb="Delete"
    isDangerous
    command={deletion(group, () => readGroups(editing.place), [
      "XGROUP",
      "DESTROY",
      editing.place.key,
      group.name,
    ])}
    outcome={() => "Group deleted"}
    {...editing}
  >
    <p>
      Delete <Stored value={group.name} /> with its {plural(group.consumers, "consumer")} and{" "}
      {pendingCount(group.pending)}? The stream keeps its entries.
    </p>
  </CommandDialog>
);

export const DeleteConsumerDialog = ({
  group,
  consumer,
  ...editing
}: Editing & { group: Bytes; consumer: Consumer }) => (
  <CommandDialog
    title="Delete consumer"
    verb="Delete"
    isDangerous
    command={deletion(consumer, () => readConsumers(editing.place, group), [
      "XGROUP",
      "DELCONSUMER",
      editing.place.key,
      group,
      consumer.name,
    ])}
    outcome={(dropped) => `Consumer deleted, with ${pendingCount(Number(dropped))}`}
    {...editing}
  >
    <p>
      Delete <Stored value={consumer.name} />?
      {consumer.pending > 0 &&
        ` Its ${pendingCount(consumer.pending)} will not be delivered again, unless another consumer claims them first.`}
    </p>
  </CommandDialog>
);

function EntryContent({ place, id }: { place: Place; id: string }) {
  const loaded = useLoad(() => run(["XRANGE", place.key, id, id], place.database), []);
  const show = (reply: Reply) => {
    const [entry] = asArray(reply).map(asArray);
    if (!entry) return <i class="muted">It has been deleted from the stream.</i>;
    return chunks(asArray(entry[1]).map(asBytes), 2).map(([field, value]) => (
      <div>
        <span class="json-name">
          <Stored value={field} />
        </span>{" "}
        <Stored value={value} />
      </div>
    ));
  };
  return (
    <div class="theirs">
      <strong>Entry {id}</strong>
      <Await loaded={loaded}>{show}</Await>
    </div>
  );
}

type EntryEditing = Editing & { group: Bytes; entry: PendingEntry };

export const AcknowledgeDialog = ({ group, entry, ...editing }: EntryEditing) => (
  <CommandDialog
    title="Acknowledge entry"
    verb="Acknowledge"
    command={() => ["XACK", editing.place.key, group, entry.id]}
    outcome={(acknowledged) => (acknowledged ? "Entry acknowledged" : "It was no longer pending")}
    {...editing}
  >
    <p>The group will take this entry as processed, and not deliver it again.</p>
    <EntryContent place={editing.place} id={entry.id} />
  </CommandDialog>
);

/** By how much the browser's clock may run faster than the server's. */
const CLOCK_TOLERANCE = 0.01;
const NOT_CLAIMED =
  "Nothing was claimed: the entry has been acknowledged, delivered again or deleted.";

export function ClaimDialog({ group, entry, ...editing }: EntryEditing) {
  const [name, setName] = useState(EMPTY_DRAFT);
  const command = () => {
    if (name.text === "") throw new Error("Name the consumer that gets the entry.");
    // A delivery since the page was loaded has reset the idle time, and so prevents the claim.
    const elapsedMs = (performance.now() - entry.readAtMs) * (1 - CLOCK_TOLERANCE);
    const idleMs = entry.idleMs + Math.floor(elapsedMs);
    return ["XCLAIM", editing.place.key, group, bytesOf(name), idleMs, entry.id, "JUSTID"];
  };
  return (
    <CommandDialog
      title="Claim entry"
      verb="Claim"
      command={command}
      outcome={(ids) => (asArray(ids).length > 0 ? "Entry claimed" : new Error(NOT_CLAIMED))}
      {...editing}
    >
      <p>
        Take this entry from <Stored value={entry.consumer} />, and give it to another consumer.
      </p>
      <EntryContent place={editing.place} id={entry.id} />
      <BytesField label="Consumer" value={name} onChange={setName} />
    </CommandDialog>
  );
}
