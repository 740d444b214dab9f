import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { asBytes, asNumber, run, runAll } from "../lib/commands";
import { count, size } from "../lib/format";
import { asError } from "../lib/load";
import { Button } from "../ui/controls";
import type { Question } from "../ui/dialog";
import { Pager, usePages } from "../ui/pager";
import { Await, Problem } from "../ui/states";
import { BytesField, bytesOf, draftOf } from "./bytes_field";
import { type Change, type Place, hasType, isUnchanged } from "./change";
import { ChangeDialog } from "./change_dialog";
import { checkJson } from "./json_check";
import type { EditProps, Summary } from "./summary";
import { ValueText } from "./value_text";

const PART_BYTES = 64 << 10;
const MOST_EDITED_BYTES = 1 << 20;

function EditDialog({ summary, old, ...dialog }: EditProps & { old: Bytes }) {
  const [draft, setDraft] = useState(() => draftOf(old, true));
  const { key } = summary;
  const prepare = (accepted: Question[]): [Place, Change] => {
    const bytes = bytesOf(draft);
    checkJson(accepted, bytes, old);
    const checks = [hasType(key, "string"), isUnchanged("value", ["GET", key], old)];
    return [summary, { checks, writes: [["SET", key, bytes, "KEEPTTL"]] }];
  };
  return (
    <ChangeDialog
      title="Edit value"
      verb="Save"
      confirmation="Value saved"
      isWide
      prepare={prepare}
      {...dialog}
    >
      <BytesField label="Value" rows={14} value={draft} onChange={setDraft} />
    </ChangeDialog>
  );
}

async function readPart({ database, key, length: known }: Summary, wanted: number) {
  const offset = wanted < known ? wanted : 0;
  const reads = [
    ["GETRANGE", key, offset, offset + PART_BYTES - 1],
    ["STRLEN", key],
  ];
  const [part, length] = await runAll(reads, database);
  const next = offset + PART_BYTES < asNumber(length) ? offset + PART_BYTES : undefined;
  return {
    offset,
    bytes: asBytes(part),
    length: asNumber(length),
    next,
    index: offset / PART_BYTES,
  };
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
  const [edited, setEdited] = useState<Bytes>();
  const [error, setError] = useState<Error>();
  const { loaded, steps } = usePages(0, (offset: number) => readPart(summary, offset), [summary]);
  // The editor starts from the current value, since the one on show may be old or partial.
  const edit = () => {
    setError(undefined);
    readWhole(summary).then(setEdited, (thrown) => setError(asError(thrown)));
  };

  return (
    <>
      {error && <Problem error={error} />}
      <Await loaded={loaded}>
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
                <Pager of="part" steps={steps}>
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
          onClose={(isStale) => {
            setEdited(undefined);
            if (isStale) props.onChanged();
          }}
        />
      )}
    </>
  );
}
