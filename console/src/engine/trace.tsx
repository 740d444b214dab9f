// Where the versions of one key are stored.
import { useLayoutEffect, useState } from "preact/hooks";
import { count, date, plural, size } from "../lib/format";
import type { Loaded } from "../lib/load";
import { Button, Field, Form } from "../ui/controls";
import { Badge, Card } from "../ui/layout";
import { Await } from "../ui/states";
import { Stored } from "../ui/stored";
import type { Location, Place, Version } from "./model";

const VERDICTS = {
  live: "A read returns version 1. Older ones wait for a compaction.",
  deleted: "The newest version is a tombstone, which hides the older ones.",
  expired: "The newest version has expired, so a read finds nothing.",
  absent: "No version of this key is stored.",
};

function nameOf({ tier, file, partition }: Place): string {
  if (tier === "memtable") return "Memtable";
  if (tier === "run") return `Run, ${file}`;
  return `${tier === "bottom" ? "Bottom" : "Fragment"} of partition ${partition}, ${file}`;
}

function Content({ version: { kind, type, value, bytes, value_file } }: { version: Version }) {
  if (kind !== "set") return <i>{kind === "delete" ? "tombstone" : "range tombstone"}</i>;
  if (value !== null) return <Stored value={value} />;
  return <i>{value_file ? `${size(bytes)} in ${value_file}` : `the head of a ${type}`}</i>;
}

function VersionItem({ version, number }: { version: Version; number: number }) {
  const { sequence, wal, page, expires_at_ms, expired } = version;
  const facts = [
    sequence > 0 && `commit ${count(sequence)}`,
    wal && `logged in ${wal}`,
    page !== null && `page ${page}`,
    expires_at_ms !== null && `${expired ? "expired" : "expires"} ${date(expires_at_ms)}`,
  ];
  return (
    <li class={version.shadowed ? "shadowed" : ""}>
      <b class="mark">{number}</b>
      <div>
        <strong>{nameOf(version.place)}</strong>
        <Content version={version} />
        <small class="muted">{facts.filter(Boolean).join(", ")}</small>
      </div>
    </li>
  );
}

function Versions({ location }: { location: Location }) {
  const { status, versions, searched, truncated, node, shard } = location;
  const spared = searched.filter(({ result }) => result === "filtered").length;
  return (
    <>
      <p>
        <Badge tone={status === "live" ? "good" : "plain"}>{status}</Badge>{" "}
        {status === "live" && versions.length === 1 ? "The key has one version." : VERDICTS[status]}
      </p>
      {versions.length > 0 && (
        <ol class="versions" aria-label="Versions, newest first" tabIndex={0}>
          {versions.map((version, i) => (
            <VersionItem version={version} number={i + 1} />
          ))}
        </ol>
      )}
      <small class="muted">
        {shard !== null && `Shard ${shard} on node ${node}. `}
        {plural(searched.length, "place")} could hold it
        {spared > 0 && `; filters ruled out ${spared} without a read`}.
        {truncated && " More versions exist than are listed."}
      </small>
    </>
  );
}

interface Props {
  name: string;
  database: number;
  loaded: Loaded<Location>;
  onTrace: (name: string) => void;
}

export function Trace({ name, database, loaded, onTrace }: Props) {
  const [typed, setTyped] = useState(name);
  useLayoutEffect(() => setTyped(name), [name]);
  return (
    <Card
      title={database ? `Trace a key of database ${database}` : "Trace a key"}
      about={!name && "A write never changes old data; it adds a version. See where each one is."}
    >
      <Form class="toolbar code-fields" onSubmit={() => onTrace(typed)}>
        <Field
          label="Key to trace"
          hidesLabel
          placeholder="Key"
          data-search
          value={typed}
          onChange={setTyped}
        />
        <Button>Trace</Button>
      </Form>
      {name && <Await loaded={loaded}>{(location) => <Versions location={location} />}</Await>}
    </Card>
  );
}
