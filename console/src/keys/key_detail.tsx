import { useEffect, useRef, useState } from "preact/hooks";
import { toEscaped } from "../lib/bytes";
import { date, plural, size, span } from "../lib/format";
import { useLoad } from "../lib/load";
import { link } from "../lib/route";
import { Button } from "../ui/controls";
import { Icon } from "../ui/icon";
import { Await, Empty } from "../ui/states";
import { Stored } from "../ui/stored";
import { type Place, hasType } from "./change";
import { ChangeDialog } from "./change_dialog";
import { CollectionValue } from "./collection_value";
import { COLLECTIONS } from "./collections";
import { ExpiryDialog } from "./expiry";
import { StringValue } from "./string_value";
import { type EditProps, type Summary, readSummary } from "./summary";

const TITLE_BYTES = 1000;

function Countdown({ summary: { ttlMs, loadedAtMs } }: { summary: Summary }) {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  const endMs = loadedAtMs + ttlMs;
  const leftSeconds = Math.ceil((endMs - Date.now()) / 1000);
  return (
    <span>{leftSeconds > 0 ? `Expires in ${span(leftSeconds)} (${date(endMs)})` : "Expired"}</span>
  );
}

function Facts({ summary, groupsLink }: { summary: Summary; groupsLink: string }) {
  const kind = COLLECTIONS[summary.type];
  return (
    <div class="facts">
      <span class={`type ${summary.type}`}>{summary.type}</span>
      <span>{kind ? plural(summary.length, ...kind.noun) : size(summary.length)}</span>
      {summary.ttlMs < 0 ? <span>No expiry</span> : <Countdown summary={summary} />}
      {summary.type === "stream" && <a href={groupsLink}>Consumer groups</a>}
      <a href={link("engine", { key: toEscaped(summary.key), db: String(summary.database) })}>
        Where is it stored?
      </a>
    </div>
  );
}

const DeleteDialog = ({ summary, ...dialog }: EditProps) => (
  <ChangeDialog
    title="Delete key"
    verb="Delete"
    confirmation="Key deleted"
    isDangerous
    prepare={() => [
      summary,
      { checks: [hasType(summary.key, summary.type)], writes: [["DEL", summary.key]] },
    ]}
    {...dialog}
  >
    <p>
      Delete <Stored value={summary.key} />? This cannot be undone.
    </p>
  </ChangeDialog>
);

interface Props {
  place: Place;
  canWrite: boolean;
  /** The key is read again when this changes. */
  revision: number;
  listLink: string;
  groupsLink: string;
  onChanged: () => void;
  onDeleted: () => void;
}

/** Make a new one for each key. */
export function KeyDetail({
  place,
  canWrite,
  revision,
  listLink,
  groupsLink,
  onChanged,
  onDeleted,
}: Props) {
  const loaded = useLoad(() => readSummary(place), [revision], { keepsData: true });
  const [open, setOpen] = useState<"expiry" | "delete">();
  const title = useRef<HTMLHeadingElement>(null);
  // In a narrow window this replaces the list, which had the focus.
  useEffect(() => {
    if (!(document.activeElement as HTMLElement | null)?.offsetParent) title.current?.focus();
  }, []);

  const onClose = (isStale: boolean) => {
    setOpen(undefined);
    if (isStale) onChanged();
  };
  const body = (summary: Summary) => {
    if (summary.type === "none") {
      return (
        <Empty icon="keys" title="This key does not exist">
          It may have expired, or been deleted.
        </Empty>
      );
    }
    const kind = COLLECTIONS[summary.type];
    const value = { summary, canWrite, onChanged };
    const dialog = { summary, onClose };
    return (
      <>
        <Facts summary={summary} groupsLink={groupsLink} />
        {kind ? (
          <CollectionValue key={summary.type} kind={kind} {...value} />
        ) : (
          <StringValue {...value} />
        )}
        {open === "expiry" && <ExpiryDialog onDone={onChanged} {...dialog} />}
        {open === "delete" && <DeleteDialog onDone={onDeleted} {...dialog} />}
      </>
    );
  };

  return (
    <section class="card key-detail" aria-label="Selected key">
      <header class="heading">
        <a class="button square back" href={listLink} aria-label="Back to the keys">
          <Icon name="left" />
        </a>
        <h2 ref={title} tabIndex={-1}>
          <Stored value={place.key} limit={TITLE_BYTES} />
        </h2>
        <div class="actions">
          <Button icon="reload" label="Reload the key" onClick={loaded.reload} />
          {canWrite && loaded.data && loaded.data.type !== "none" && (
            <>
              <Button icon="clock" onClick={() => setOpen("expiry")}>
                Expiry
              </Button>
              <Button icon="trash" onClick={() => setOpen("delete")}>
                Delete
              </Button>
            </>
          )}
        </div>
      </header>
      <Await loaded={loaded}>{body}</Await>
    </section>
  );
}
