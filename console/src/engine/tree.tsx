// The LSM tree from top to bottom, in the order in which a write passes through it.
import { plural, size, sum } from "../lib/format";
import { Icon } from "../ui/icon";
import { Visible } from "../ui/stored";
import { Block, Tier } from "./blocks";
import type { Engine, Job, Partition, SSTable, Version } from "./model";

// Most jobs end between two polls, so one that has just ended is still shown.
const AFTERGLOW_MS = 2000;
const MOST_LABELLED_RUNS = 6;

const SEGMENT_STATES = {
  flushed: "Its commits are in SSTables; it is kept for replicas and change feeds.",
  full: "Recovery would replay it.",
  active: "New commits are appended here.",
  ready: "Preallocated for later commits.",
};

interface Props {
  engine: Engine;
  /** Those of the traced key, newest first. */
  versions: Version[];
}

const numbersOf = (versions: Version[], isHere: (version: Version) => boolean) =>
  versions.flatMap((version, i) => (isHere(version) ? [i + 1] : []));

const Vacant = ({ text }: { text: string }) => <div class="vacant">{text}</div>;

function tierSummary({ tiers }: Engine, name: string, noun: string): string {
  const tier = tiers.find((each) => each.name === name);
  return `${plural(tier?.tables ?? 0, noun)}, ${size(tier?.bytes ?? 0)}`;
}

function Wal({ engine: { wal }, versions }: Props) {
  // A version names one segment, or the first and last of several.
  const holds = (file: string) => (version: Version) => {
    const ends = version.wal?.split(" to ").map((name) => parseInt(name)) ?? [];
    return parseInt(file) >= ends[0] && parseInt(file) <= ends[ends.length - 1];
  };
  const unsynced =
    wal.end > wal.durable ? `${size(wal.end - wal.durable)} not yet synced` : "all synced";
  return (
    <Tier
      title="Write-ahead log"
      about="Each commit is first appended here, so that it survives a crash."
      summary={`${plural(wal.segment_count, "segment")}, ${size(wal.bytes)} on disk, ${unsynced}`}
    >
      <div class="blocks">
        {wal.segments.map(({ file, state, used, capacity }) => (
          <Block
            key={file}
            colour="amber"
            name={file}
            note={`${state}, ${size(used)}`}
            details={`${file}: ${size(used)} of ${size(capacity)}. ${SEGMENT_STATES[state]}`}
            weight={state === "active" ? 3 : 1}
            fill={state === "active" ? used / capacity : undefined}
            state={(state === "flushed" || state === "ready") && "faded"}
            marks={numbersOf(versions, holds(file))}
          />
        ))}
        {wal.segments.length === 0 && <Vacant text="No segment yet" />}
      </div>
    </Tier>
  );
}

const Memtables = ({ engine: { memtables }, versions }: Props) => (
  <Tier
    title="Memtables"
    about="The newest writes, in memory. A full one becomes immutable."
    summary={`${plural(sum(memtables.map(({ entries }) => entries)), "entry", "entries")}, ${size(sum(memtables.map(({ bytes }) => bytes)))}`}
  >
    <div class="blocks">
      {memtables.map(({ id, state, entries, bytes, fill }) => (
        <Block
          key={id}
          colour="teal"
          name={state}
          note={`${plural(entries, "entry", "entries")}, ${Math.round(100 * fill)}% full`}
          details={`The ${state} memtable: ${plural(entries, "entry", "entries")}, ${size(bytes)}.`}
          fill={fill}
          state={state === "flushing" && "busy"}
          marks={numbersOf(versions, ({ place }) => place.memtable === id)}
        />
      ))}
    </div>
  </Tier>
);

function TableBlock({ table, colour, marks }: { table: SSTable; colour: string; marks: number[] }) {
  const name = table.count > 1 ? `${table.count} SSTables` : table.file;
  const facts = [
    size(table.bytes),
    plural(table.entries, "entry", "entries"),
    table.tombstones > 0 && plural(table.tombstones, "tombstone"),
    table.resident && "held in memory",
    table.compacting && "being compacted",
    table.damaged && "damaged",
    table.last_key && `keys ${table.first_key} to ${table.last_key}`,
  ];
  return (
    <Block
      {...{ colour, name, marks }}
      note={size(table.bytes)}
      details={`${name}: ${facts.filter(Boolean).join(", ")}.`}
      state={table.damaged ? "damaged" : table.compacting && "busy"}
    />
  );
}

/** Tables that are summed up are known only by the first one's name. */
const isIn = (table: SSTable, siblings: SSTable[], file: string | null) =>
  table ===
  (siblings.find((each) => each.file === file) ?? siblings.find(({ count }) => count > 1));

const Runs = ({ engine, versions }: Props) => (
  <Tier
    title="Runs"
    about="Sorted, immutable SSTables, one run for each flush. Runs overlap, so a read checks each."
    summary={`${plural(engine.run_count, "run")}, ${tierSummary(engine, "runs", "SSTable")}`}
  >
    {engine.runs.map(({ run, tables }) => (
      <div
        key={run}
        class={`blocks thin ${engine.runs.length > MOST_LABELLED_RUNS ? "dense" : ""}`}
      >
        {tables.map((table) => (
          <TableBlock
            key={table.file}
            table={table}
            colour="blue"
            marks={numbersOf(
              versions,
              ({ place }) => place.run === run && isIn(table, tables, place.file),
            )}
          />
        ))}
      </div>
    ))}
    {engine.runs.length === 0 && (
      <Vacant text="None. A flush that overlaps no SSTable goes straight to a partition." />
    )}
  </Tier>
);

function PartitionColumn({ partition, versions }: { partition: Partition; versions: Version[] }) {
  const { index, count, from, fragments, bottom } = partition;
  const marksOf = (table: SSTable, tier: string, siblings: SSTable[]) =>
    numbersOf(versions, ({ place }) => {
      const offset = (place.partition ?? -1) - index;
      return (
        place.tier === tier && offset >= 0 && offset < count && isIn(table, siblings, place.file)
      );
    });
  return (
    <div class="partition">
      {fragments.map((table) => (
        <TableBlock
          key={table.file}
          table={table}
          colour="violet"
          marks={marksOf(table, "fragment", fragments)}
        />
      ))}
      {bottom ? (
        <TableBlock
          key={bottom.file}
          table={bottom}
          colour="slate"
          marks={marksOf(bottom, "bottom", [bottom])}
        />
      ) : (
        <Vacant text="" />
      )}
      <bdi class="bound" dir="ltr">
        {index === 0 ? "first key" : <Visible value={from} />}
      </bdi>
    </div>
  );
}

function Partitions({ engine, versions }: Props) {
  const isEmpty = engine.partitions.every(
    ({ fragments, bottom }) => fragments.length === 0 && !bottom,
  );
  return (
    <Tier
      title="Partitions"
      about="Key ranges that do not overlap. Newer fragments lie on one fully compacted bottom SSTable."
      summary={`${tierSummary(engine, "fragments", "fragment")}; ${tierSummary(engine, "bottom", "bottom SSTable")}`}
    >
      {isEmpty ? (
        <Vacant text="No SSTables yet. Write some keys, then flush." />
      ) : (
        <div class="partitions">
          {engine.partitions.map((partition) => (
            <PartitionColumn
              key={partition.from || partition.index}
              partition={partition}
              versions={versions}
            />
          ))}
        </div>
      )}
    </Tier>
  );
}

const ValueFiles = ({ engine: { value_files: values }, versions }: Props) => (
  <Tier
    title="Value files"
    about="Large values, kept apart so that compactions need not copy them."
    summary={`${plural(values.count, "file")}, ${size(values.bytes)}`}
  >
    <div class="blocks thin">
      {values.files.map(({ file, bytes }) => (
        <Block
          key={file}
          colour="rose"
          name={file}
          note={size(bytes)}
          details={`${file}: ${size(bytes)}.`}
          marks={numbersOf(versions, (version) => version.value_file === file)}
        />
      ))}
      {values.count === 0 && <Vacant text="None" />}
    </div>
  </Tier>
);

function Step({ engine, kind, children }: { engine: Engine; kind: Job["kind"]; children: string }) {
  const isRunning = engine.running.some((job) => job.kind === kind);
  const hasJustEnded = engine.recent.some(
    (job) => job.kind === kind && job.age_ms - (job.duration_ms ?? 0) < AFTERGLOW_MS,
  );
  return (
    <div class={`stage ${isRunning || hasJustEnded ? "active" : ""}`}>
      <strong>
        <Icon name="down" />
        {kind}
        {isRunning && <em> running</em>}
      </strong>
      <span>{children}</span>
    </div>
  );
}

export const Tree = (props: Props) => (
  <section class="card tree" aria-label="The path of a write">
    <h2 class="unseen">The path of a write</h2>
    <Wal {...props} />
    <Memtables {...props} />
    <Step engine={props.engine} kind="flush">
      Writes immutable memtables to SSTables, which frees their part of the log.
    </Step>
    <Runs {...props} />
    <Step engine={props.engine} kind="compaction">
      Merges SSTables, and drops the versions that no reader can see.
    </Step>
    <Partitions {...props} />
    <ValueFiles {...props} />
  </section>
);
