import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { asBytes, asNumber, run, runAll } from "../lib/commands";
import { count, size } from "../lib/format";
import { asError, useLoad } from "../lib/load";
import { Button, Pager } from "../ui/controls";
import { Await, Problem } from "../ui/states";
import { BytesField, bytesOf, draftOf } from "./bytes_field";
import { type Change, type Place, hasType, isUnchanged } from "./change";
import { ChangeDialog } from "./change_dialog";
import { useJsonCheck } from "./json_check";
import type { EditProps, Summary } from "./summary";
import { ValueText } from "./value_text";

const PART_BYTES = 64 << 10;
const MOST_EDITED_BYTES = 1 << 20;

function EditDialog({ summary, old, ...dialog }: EditProps & { old: Bytes }) {
  const [draft, setDraft] = useState(() => draftOf(old, true));
  const json = useJsonCheck(draft, old);
  const { key } = summary;
  const prepare = (): [Place, Change] => {
    json.check();
    const checks = [hasType(key, "string"), isUnchanged("value", ["GET", key], old)];
    return [summary, { checks, writes: [["SET", key, bytesOf(draft), "KEEPTTL"]] }];
  };
  return (
    <ChangeDialog
      title="Edit value"
      verb={json.isAsking ? "Save as text" : "Save"}
      confirmation="Value saved"
      isWide
      prepare={prepare}
      {...dialog}
    >
      <BytesField label="Value" rows={14} value={draft} onChange={setDraft} />
    </ChangeDialog>
  );
}

async function readPart({ database, key }: Summary, offset: number) {
  const reads = [
    ["GETRANGE", key, offset, offset + PART_BYTES - 1],
    ["STRLEN", key],
  ];
  const [part, length] = await runAll(reads, database);
  return { offset, bytes: asBytes(part), length: asNumber(length) };
}

async function readWhole({ database, key }: Summary): Promise<Bytes> {
  const bytes = asBytes(await run(["GETRANGE", key, 0, MOST_EDITED_BYTES], database));
  if (bytes.length <= MOST_EDITED_BYTES) return bytes;
  throw new Error(
    `The console edits values of up to ${size(MOST_EDITED_BYTES)}. Use a client for this one.`,
  );
}

export function StringValue(props: { summary: Summary; canWrite: boolean; onChanged: () => void }) {
  const { summary } = props;
  const [wantedOffset, setOffset] = useState(0);
  const [edited, setEdited] = useState<Bytes>();
  const [error, setError] = useState<Error>();
  const start = wantedOffset < summary.length ? wantedOffset : 0;
  const part = useLoad(() => readPart(summary, start), [summary, start], { keepsData: true });
  // The editor starts from the current value, since the one on show may be old or partial.
  const edit = () => {
    setError(undefined);
    readWhole(summary).then(setEdited, (thrown) => setError(asError(thrown)));
  };

  return (
    <>
      {error && <Problem error={error} />}
      <Await loaded={part}>
        {({ offset, bytes, length }) => {
          const isWhole = offset === 0 && length <= PART_BYTES && bytes.length === length;
          return (
            <>
              <ValueText bytes={bytes} offset={offset}>
                {props.canWrite && (
                  <Button icon="edit" onClick={edit}>
                    Edit value
                  </Button>
                )}
              </ValueText>
              {!isWhole && (
                <Pager
                  of="part"
                  onPrevious={offset > 0 && (() => setOffset(offset - PART_BYTES))}
                  onNext={offset + PART_BYTES < length && (() => setOffset(offset + PART_BYTES))}
                >
                  Bytes {count(offset + 1)}–{count(offset + bytes.length)} of {count(length)}
                </Pager>
              )}
            </>
          );
        }}
      </Await>
      {edited && (
        <EditDialog
          summary={summary}
          old={edited}
          onDone={props.onChanged}
          onClose={() => setEdited(undefined)}
        />
      )}
    </>
  );
}
