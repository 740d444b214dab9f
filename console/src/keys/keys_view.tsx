import { useEffect, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type Bytes, fromEscaped, toEscaped } from "../lib/bytes";
import { count } from "../lib/format";
import { useLoad } from "../lib/load";
import { type Route, link, navigate } from "../lib/route";
import { isCluster, isReplica, serverInfo } from "../lib/server";
import { GroupsView } from "../streams/groups_view";
import { Button, Field, Form, Pager, Select } from "../ui/controls";
import { Badge, Page } from "../ui/layout";
import { Await, Empty } from "../ui/states";
import { DeletePrefixDialog } from "./delete_prefix";
import { KeyDetail } from "./key_detail";
import { KeyList } from "./key_list";
import { type KeyPage, KeyScan, PAGE_KEYS } from "./key_scan";
import { NewKeyDialog } from "./new_key";
import { PrefixTree } from "./prefix_tree";

const DATABASES = Array.from({ length: 16 }, (_, number) => number);
const SEPARATORS = [":", "/", ".", "_", "-", "|"];
const TYPING_PAUSE_MS = 200;

interface BrowserProps {
  database: number;
  prefix: string;
  selected?: string;
  /** The keys are read again when this changes. */
  revision: number;
  linkTo: (name: string) => string;
}

function KeyPages({ database, prefix, selected, revision, linkTo }: BrowserProps) {
  const scan = useMemo(() => new KeyScan(database, fromEscaped(prefix)), [revision]);
  const [number, setNumber] = useState(0);
  const loaded = useLoad(() => scan.page(number), [scan, number], { keepsData: true });

  const show = ({ first, keys, hasNext, isPartial }: KeyPage) => (
    <>
      {keys.length > 0 ? (
        <KeyList key={first} database={database} keys={keys} selected={selected} linkTo={linkTo} />
      ) : isPartial ? (
        <Empty icon="search" title="No keys found so far">
          A longer prefix skips the keys that your user may not see.
        </Empty>
      ) : (
        <Empty icon="keys" title={prefix ? "No keys with this prefix" : "No keys yet"}>
          {prefix
            ? "A prefix is literal text, not a pattern."
            : "Create one here, or with any Redis client."}
        </Empty>
      )}
      {isPartial && <Button onClick={loaded.reload}>Search further</Button>}
      {(keys.length > 0 || first > 0) && (
        <Pager
          of="keys"
          onPrevious={first > 0 && (() => setNumber(first / PAGE_KEYS - 1))}
          onNext={hasNext && (() => setNumber(first / PAGE_KEYS + 1))}
        >
          {keys.length > 0 && `Keys ${count(first + 1)}–${count(first + keys.length)}`}
        </Pager>
      )}
    </>
  );
  return <Await loaded={loaded}>{show}</Await>;
}

function PrefixField({ prefix, onChange }: { prefix: string; onChange: (prefix: string) => void }) {
  const [typed, setTyped] = useState(prefix);
  useLayoutEffect(() => setTyped(prefix), [prefix]);
  useEffect(() => {
    if (typed === prefix) return;
    const timer = setTimeout(() => onChange(typed), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, prefix]);
  return (
    <Form class="grow" onSubmit={() => onChange(typed)}>
      <Field
        label="Key prefix"
        hidesLabel
        type="search"
        placeholder="Key prefix"
        data-search
        value={typed}
        onChange={setTyped}
      />
    </Form>
  );
}

function KeyBrowser({
  database,
  parameters,
}: {
  database: number;
  parameters: Route["parameters"];
}) {
  const info = serverInfo.use();
  const { prefix = "", key: selected } = parameters;
  const separator = SEPARATORS.find((each) => each === parameters.separator) ?? SEPARATORS[0];
  const [revision, setRevision] = useState(0);
  const [isCreating, setCreating] = useState(false);
  const [deleting, setDeleting] = useState<{ database: number; prefix: Bytes }>();
  const refresh = () => setRevision((n) => n + 1);
  const linkWith = (changes: Route["parameters"]) => link("keys", { ...parameters, ...changes });
  const listLink = linkWith({ key: undefined });
  const canWrite = !isReplica(info);

  const deleted = () => {
    navigate(listLink);
    refresh();
    // The button that had the focus is gone.
    setTimeout(() => document.querySelector<HTMLElement>("[data-search]")?.focus());
  };

  return (
    <Page
      title="Keys"
      class="fills"
      about={
        isCluster(info)
          ? "The keys of all shards, one shard after another."
          : "Browse keys in byte order, and edit their values."
      }
      actions={
        canWrite ? (
          <Button kind="primary" icon="plus" onClick={() => setCreating(true)}>
            New key
          </Button>
        ) : (
          <Badge>Read-only replica</Badge>
        )
      }
    >
      <div class={`keys ${selected === undefined ? "" : "has-selection"}`}>
        <section class="card key-browser prefixes" aria-label="Prefix browser">
          <div class="toolbar">
            {!isCluster(info) && (
              <Select
                label="Database"
                hidesLabel
                options={DATABASES}
                nameOf={(number) => `db ${number}`}
                value={database}
                onChange={(db) =>
                  navigate(linkWith({ db: db ? String(db) : undefined, key: undefined }))
                }
              />
            )}
            <Select
              label="Separator"
              hidesLabel
              options={SEPARATORS}
              nameOf={(each) => `by ${each}`}
              value={separator}
              onChange={(chosen) =>
                navigate(linkWith({ separator: chosen === SEPARATORS[0] ? undefined : chosen }))
              }
            />
            <Button icon="reload" label="Reload the keys" onClick={refresh} />
          </div>
          <PrefixTree
            key={`${database} ${separator}`}
            {...{ database, separator, revision }}
            selected={fromEscaped(prefix)}
            linkTo={(name) => linkWith({ prefix: toEscaped(name) || undefined })}
          />
        </section>
        <section class="card key-browser" aria-label="Key browser">
          <div class="toolbar">
            <PrefixField
              prefix={prefix}
              onChange={(typed) => navigate(linkWith({ prefix: typed || undefined }))}
            />
            {canWrite && (
              <Button
                icon="trash"
                label="Delete all keys with this prefix"
                isDisabled={prefix === ""}
                onClick={() => setDeleting({ database, prefix: fromEscaped(prefix) })}
              />
            )}
          </div>
          <KeyPages
            key={`${database} ${prefix}`}
            {...{ database, prefix, selected, revision }}
            linkTo={(key) => linkWith({ key })}
          />
        </section>
        {selected === undefined ? (
          <div class="card key-detail">
            <Empty icon="keys" title="No key selected">
              Press <kbd>/</kbd> to search, <kbd>↑</kbd> <kbd>↓</kbd> to move in the list, and{" "}
              <kbd>Enter</kbd> to open a key.
            </Empty>
          </div>
        ) : (
          <KeyDetail
            key={`${database} ${selected}`}
            place={{ database, key: fromEscaped(selected) }}
            {...{ canWrite, listLink }}
            groupsLink={linkWith({ show: "groups" })}
            onChanged={refresh}
            onDeleted={deleted}
          />
        )}
      </div>
      {isCreating && (
        <NewKeyDialog
          database={database}
          prefix={fromEscaped(prefix)}
          onClose={() => setCreating(false)}
          onDone={({ key }) => {
            navigate(linkWith({ key: toEscaped(key) }));
            refresh();
          }}
        />
      )}
      {deleting && (
        <DeletePrefixDialog {...deleting} onDone={deleted} onClose={() => setDeleting(undefined)} />
      )}
    </Page>
  );
}

export function KeysView({ parameters }: Route) {
  const database = DATABASES[Number(parameters.db)] ?? 0;
  const { key, show } = parameters;
  if (show !== "groups" || key === undefined) return <KeyBrowser {...{ database, parameters }} />;
  const place = { database, key: fromEscaped(key) };
  return <GroupsView key={`${database} ${key}`} {...{ place, parameters }} />;
}
