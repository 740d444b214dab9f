import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { isDenied, isError, pipeline, write } from "../lib/commands";
import { useLoad } from "../lib/load";
import { isCluster, serverInfo } from "../lib/server";
import { Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Await } from "../ui/states";
import { Stored } from "../ui/stored";
import { announce } from "../ui/toast";
import { KeyScan } from "./key_scan";
import { countText, readLevel } from "./prefixes";

const CONFIRMATION = "delete";
const SHOWN_KEYS = 3;

/** The first name after all that have the prefix; empty if there is none. */
function endOfPrefix(prefix: Bytes): Bytes {
  let length = prefix.length;
  while (prefix[length - 1] === 0xff) length--;
  return prefix.slice(0, length).map((byte, i) => (i === length - 1 ? byte + 1 : byte));
}

async function readPreview(database: number, prefix: Bytes) {
  const [page, total, [probe]] = await Promise.all([
    new KeyScan(database, prefix).page(0),
    readLevel(database, prefix, ":").catch((error: unknown) => {
      if (!isDenied(error)) throw error;
    }),
    // This empty range needs the permission to read every key with the prefix.
    pipeline([["ASH.RANGE", prefix, prefix]], database),
  ]);
  return { keys: page.keys.slice(0, SHOWN_KEYS), total, mayHideKeys: isError(probe) };
}

const preview = ({ keys, total, mayHideKeys }: Awaited<ReturnType<typeof readPreview>>) => (
  <>
    <strong>{total ? `${countText(total)} ${total.keys === 1 ? "key" : "keys"}` : "Keys"}</strong>
    {keys.map((key) => (
      <div>
        <Stored value={key} limit={100} />
      </div>
    ))}
    {(total?.keys ?? Infinity) > keys.length && <div class="muted">…</div>}
    {mayHideKeys && <div>There may be more, which your user cannot read.</div>}
  </>
);

interface Props {
  database: number;
  /** Not empty. */
  prefix: Bytes;
  onDone: () => void;
  onClose: () => void;
}

export function DeletePrefixDialog({ database, prefix, onDone, onClose }: Props) {
  const place = isCluster(serverInfo.use()) ? "all shards" : `database ${database}`;
  const loaded = useLoad(() => readPreview(database, prefix), []);
  const [typed, setTyped] = useState("");
  const action = async () => {
    if (typed.trim() !== CONFIRMATION) throw new Error(`Type "${CONFIRMATION}" to confirm.`);
    await write(["ASH.DELRANGE", prefix, endOfPrefix(prefix)], database);
    announce("Keys deleted");
    onDone();
  };
  return (
    <Dialog
      title="Delete by prefix"
      verb="Delete keys"
      isDangerous
      action={action}
      onClose={onClose}
    >
      <p>
        Delete every key of any type in {place} that begins with{" "}
        <code>
          <Stored value={prefix} limit={prefix.length} />
        </code>
        ? This cannot be undone.
      </p>
      <div class="theirs preview">
        <Await loaded={loaded}>{preview}</Await>
      </div>
      <Field label={`Type "${CONFIRMATION}" to confirm`} value={typed} onChange={setTyped} />
    </Dialog>
  );
}
