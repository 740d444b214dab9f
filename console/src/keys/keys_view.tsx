import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type Bytes, fromEscaped, toEscaped } from "../lib/bytes";
import { count } from "../lib/format";
import { type Route, link, navigate } from "../lib/route";
import { isCluster, isReplica, serverInfo } from "../lib/server";
import { GroupsView } from "../streams/groups_view";
import { Button, Field, Form, Select } from "../ui/controls";
import { Badge, Page } from "../ui/layout";
import { Pager, usePages } from "../ui/pager";
import { Await, Empty } from "../ui/states";
import { DeletePrefixDialog } from "./delete_prefix";
import { KeyDetail } from "./key_detail";
import { KeyList } from "./key_list";
import { type KeyPage, KeyScan } from "./key_scan";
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
  const { loaded, steps } = usePages(0, (index: number) => scan.page(index), [scan]);

  const show = ({ first, keys, isPartial }: KeyPage) => (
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
        <Pager of="keys" steps={steps}>
          {keys.length > 0 && `Keys ${count(first + 1)}–${count(first + keys.length)}`}
        </Pager>
      )}
    </>
  );
  return <Await loaded={loaded}>{show}</Await>;
}

interface PrefixProps {
  prefix: string;
  onChange: (prefix: string) => void;
  onDelete: ((prefix: Bytes) => void) | false;
}

/** The list follows the typed prefix after a pause, or as soon as the user turns to something else. */
function PrefixBar({ prefix, onChange, onDelete }: PrefixProps) {
  const [typed, setTyped] = useState(prefix);
  const commit = () => typed !== prefix && onChange(typed);
  useLayoutEffect(() => setTyped(prefix), [prefix]);
  useLayoutEffect(() => {
    const timer = setTimeout(commit, TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  });
  return (
    <div class="toolbar">
      <Form class="grow" onSubmit={commit}>
        <Field
          label="Key prefix"
          hidesLabel
          type="search"
          placeholder="Key prefix"
          data-search
          value={typed}
          onChange={setTyped}
          onBlur={commit}
        />
      </Form>
      {onDelete && (
        <Button
          icon="trash"
          label="Delete all keys with this prefix"
          isDisabled={typed === ""}
          onClick={() => onDelete(fromEscaped(typed))}
        />
      )}
    </div>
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
          <PrefixBar
            prefix={prefix}
            onChange={(typed) => navigate(linkWith({ prefix: typed || undefined }))}
            onDelete={canWrite && ((typed) => setDeleting({ database, prefix: typed }))}
          />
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
            {...{ canWrite, listLink, revision }}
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
