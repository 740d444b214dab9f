import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Bytes, equal, toEscaped } from "../lib/bytes";
import { useLoad } from "../lib/load";
import { Icon } from "../ui/icon";
import { Await } from "../ui/states";
import { Stored } from "../ui/stored";
import { type Branch, type KeyCount, type Level, countText, readLevel } from "./prefixes";

const ROOT = new Uint8Array();
// A row repeats this much of the part that it continues.
const REPEATED_BYTES = 8;

interface Tree {
  database: number;
  separator: string;
  selected: Bytes;
  /** The counts are read again when this changes. */
  revision: number;
  linkTo: (prefix: Bytes) => string;
}

const useLevel = ({ database, separator, revision }: Tree, prefix: Bytes) =>
  useLoad(() => readLevel(database, prefix, separator), [revision], { keepsData: true });

function labelOf(name: Bytes, parent: Bytes, separator: number) {
  const partStart = parent.lastIndexOf(separator) + 1;
  let start = Math.max(partStart, parent.length - REPEATED_BYTES);
  while (start > partStart && (name[start] & 0xc0) === 0x80) start--;
  const dots = <span class="muted">…</span>;
  return [
    start > partStart && dots,
    <Stored value={name.subarray(start)} />,
    name.at(-1) !== separator && dots,
  ];
}

// scrollIntoView() would also scroll a narrow window away from the field that is being typed in.
function reveal({ parentElement: list, offsetTop, offsetHeight }: HTMLElement) {
  if (!list) return;
  const least = offsetTop + offsetHeight - list.clientHeight;
  list.scrollTop = Math.min(Math.max(list.scrollTop, least), offsetTop);
}

interface RowProps {
  tree: Tree;
  name: Bytes;
  depth: number;
  total: KeyCount;
  /** Undefined for a row that cannot be opened or closed. */
  isOpen?: boolean;
  setOpen?: (isOpen: boolean) => void;
  children: ComponentChildren;
}

function Row({ tree, name, depth, total, isOpen, setOpen, children }: RowProps) {
  const isSelected = equal(name, tree.selected);
  const row = useRef<HTMLAnchorElement>(null);
  useLayoutEffect(() => {
    if (isSelected && row.current) reveal(row.current);
  }, [isSelected]);
  const toggle = (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
    setOpen?.(!isOpen);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (isOpen !== undefined && event.key === (isOpen ? "ArrowLeft" : "ArrowRight")) toggle(event);
  };
  return (
    <a
      ref={row}
      role="treeitem"
      href={tree.linkTo(name)}
      title={toEscaped(name)}
      style={{ "--depth": Math.max(depth - 1, 0) }}
      tabIndex={isSelected || depth === 0 ? 0 : -1}
      aria-level={depth + 1}
      aria-selected={isSelected}
      aria-expanded={isOpen}
      onClick={() => setOpen?.(!isSelected || !isOpen)}
      onKeyDown={onKeyDown}
    >
      {depth > 0 && (
        <span class="toggle" onClick={isOpen === undefined ? undefined : toggle}>
          {isOpen !== undefined && <Icon name="right" />}
        </span>
      )}
      <span class="part">{children}</span>
      <span class="total" title={total.isExact ? undefined : "An estimate"}>
        {countText(total)}
      </span>
    </a>
  );
}

function Node({
  tree,
  branch,
  parent,
  depth,
}: {
  tree: Tree;
  branch: Branch;
  parent: Bytes;
  depth: number;
}) {
  const { name, hasBranches } = branch;
  const leadsToSelected = equal(tree.selected.subarray(0, name.length), name);
  const [isOpen, setOpen] = useState(leadsToSelected);
  useLayoutEffect(() => setOpen((wasOpen) => wasOpen || leadsToSelected), [leadsToSelected]);
  return (
    <>
      <Row
        {...{ tree, name, depth, setOpen }}
        total={branch}
        isOpen={hasBranches ? isOpen : undefined}
      >
        {labelOf(name, parent, tree.separator.charCodeAt(0))}
      </Row>
      {hasBranches && isOpen && <Children tree={tree} parent={name} depth={depth + 1} />}
    </>
  );
}

const nodesOf = ({ branches }: Level, tree: Tree, parent: Bytes, depth: number) =>
  branches.map((branch) => (
    <Node key={toEscaped(branch.name)} {...{ tree, branch, parent, depth }} />
  ));

function Children({ tree, parent, depth }: { tree: Tree; parent: Bytes; depth: number }) {
  return (
    <Await loaded={useLevel(tree, parent)}>{(level) => nodesOf(level, tree, parent, depth)}</Await>
  );
}

function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }) {
  const rows = [...event.currentTarget.querySelectorAll("a")];
  const at = rows.findIndex((row) => row === event.target);
  if (at < 0) return;
  const levels = rows.map((row) => Number(row.getAttribute("aria-level")));
  const target = {
    ArrowDown: at + 1,
    ArrowUp: at - 1,
    ArrowRight: levels[at + 1] > levels[at] ? at + 1 : at,
    ArrowLeft: levels.lastIndexOf(levels[at] - 1, at),
    Home: 0,
    End: rows.length - 1,
  }[event.key];
  if (target === undefined) return;
  event.preventDefault();
  rows[target]?.focus();
}

/** Make a new one for each database and separator. */
export function PrefixTree(tree: Tree) {
  return (
    <Await loaded={useLevel(tree, ROOT)}>
      {(level) => (
        <div class="prefix-tree" role="tree" aria-label="Prefixes" onKeyDown={moveFocus}>
          <Row tree={tree} name={ROOT} depth={0} total={level}>
            All keys
          </Row>
          {nodesOf(level, tree, ROOT, 1)}
        </div>
      )}
    </Await>
  );
}
