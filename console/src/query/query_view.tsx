import { useLayoutEffect } from "preact/hooks";
import { type Bytes, toEscaped } from "../lib/bytes";
import { isDenied } from "../lib/commands";
import { plural } from "../lib/format";
import { useKept } from "../lib/kept";
import { useLoad } from "../lib/load";
import { type Route, link, navigate } from "../lib/route";
import { Button, Field, Form, Segments } from "../ui/controls";
import { Card, Page, Table } from "../ui/layout";
import { Pager, usePages } from "../ui/pager";
import { Await, Empty, Notice, Problem } from "../ui/states";
import { Stored, Visible } from "../ui/stored";
import { check } from "./fields";
import { PlanTable } from "./plan";
import { BLANK_QUERY, type Query, type Result, readPlan, readResult } from "./query";

const isNumber = (json = "0") => /^[-\d]/.test(json);

function Cell({ json }: { json?: string }) {
  if (json === undefined) return null;
  if (json.startsWith('"')) return <Stored value={JSON.parse(json) as string} />;
  return (
    <span class={/^[[{]/.test(json) ? "muted" : "json-literal"}>
      <Stored value={json} />
    </span>
  );
}

function ResultTable({ result: { columns, rows } }: { result: Result }) {
  if (rows.length === 0) return <Empty icon="search" title="No documents match" />;
  const first = rows[0].key ? ["Key"] : [];
  const keyLink = (key: Bytes) => (
    <a href={link("keys", { key: toEscaped(key) })}>
      <Stored value={key} />
    </a>
  );
  return (
    <Table
      label="Rows"
      columns={[...first, ...columns.map((name) => <Stored value={name} />)]}
      numeric={columns.flatMap((name, i) =>
        rows.every(({ cells }) => isNumber(cells.get(name))) ? [first.length + i] : [],
      )}
      rows={rows.map(({ key, cells }) => [
        ...(key ? [keyLink(key)] : []),
        ...columns.map((name) => <Cell json={cells.get(name)} />),
      ])}
    />
  );
}

/** The server sends a syntax error, the filter and a caret as one line. This restores the lines. */
function QueryProblem({ error, filter }: { error: Error; filter: string }) {
  const { data } = useLoad(() => check({ filter }), [filter]);
  if (!data?.problem) return <Problem error={error} />;
  return (
    <Notice tone="bad">
      <pre>
        <Visible value={data.problem} />
      </pre>
    </Notice>
  );
}

function PlanCard({ query }: { query: Query }) {
  const plan = useLoad(() => readPlan(query), []);
  return (
    <Card
      title="Plan"
      about="Rows flow from the innermost step to the top. A step's time includes the steps under it."
    >
      <Await loaded={plan}>{(whole) => <PlanTable whole={whole} />}</Await>
    </Card>
  );
}

function Outcome({ query, name }: { query: Query; name: string }) {
  const read = (after: Bytes | null) => readResult(query, after);
  const { loaded, steps } = usePages(null, read, [], { keptAs: name });
  if (loaded.error && !isDenied(loaded.error))
    return <QueryProblem error={loaded.error} filter={query.filter} />;
  const { index = 0, rows = [], omittedColumns } = loaded.data ?? {};
  const pager = loaded.data && (
    <Pager of="rows" steps={steps}>
      Page {index + 1}, {plural(rows.length, "row")}
    </Pager>
  );
  return (
    <>
      <Card
        title="Result"
        class="result"
        about={omittedColumns ? `Not shown: ${plural(omittedColumns, "more field")}.` : undefined}
        actions={pager}
      >
        <Await loaded={loaded}>{(result) => <ResultTable result={result} />}</Await>
      </Card>
      {loaded.data && <PlanCard query={query} />}
    </>
  );
}

export function QueryView({ parameters }: Route) {
  const asked = { ...BLANK_QUERY, ...parameters } as Query;
  const address = link("query", parameters);
  const [form, setForm] = useKept("query form", { draft: asked, address, runs: 0 });
  const { draft, runs } = form;
  // The address of another query replaces what was typed.
  useLayoutEffect(() => {
    if (address !== form.address)
      setForm({ draft: address === link("query") ? draft : asked, address, runs });
  }, [address]);
  const outcome = `${runs} ${address}`;

  const field = (name: keyof Query) => ({
    value: draft[name],
    onChange: (value: string) => setForm({ ...form, draft: { ...draft, [name]: value } }),
  });
  const submit = () => {
    navigate(link("query", Object.fromEntries(Object.entries(draft).filter(([, value]) => value))));
    setForm({ ...form, runs: runs + 1 });
  };

  return (
    <Page
      title="Query"
      about="Search the JSON documents of database 0, and see how the server found them."
      actions={
        <Segments
          label="Kind of query"
          options={["Find", "Group", "Count by"]}
          {...field("mode")}
        />
      }
    >
      <Form class="card code-fields" onSubmit={submit}>
        <div class="row">
          <Field label="Key prefix" placeholder="user:" {...field("prefix")} />
          <Field
            label="Filter"
            class="triple"
            placeholder={'age > 30 and city = "Rome"'}
            data-search
            {...field("filter")}
          />
        </div>
        <div class="row">
          {draft.mode === "Find" ? (
            <>
              <Field label="Sort by" placeholder="age desc, name" {...field("sort")} />
              <Field label="Fields" placeholder="all" {...field("fields")} />
            </>
          ) : draft.mode === "Count by" ? (
            <Field label="Field" placeholder="tags" required {...field("by")} />
          ) : (
            <>
              <Field label="Group by" placeholder="city" {...field("by")} />
              <Field label="Compute" placeholder="count, avg age" {...field("compute")} />
            </>
          )}
          <Field
            label="Rows per page"
            class="fixed"
            type="number"
            min={1}
            max={1000}
            required
            {...field("limit")}
          />
          <Button kind="primary">Run query</Button>
        </div>
      </Form>
      {parameters.mode ? (
        <Outcome key={outcome} name={outcome} query={asked} />
      ) : (
        <div class="card">
          <Empty icon="search" title="Run a query to see its rows and plan">
            <p>An empty filter matches every document. Filters are text, or JSON as in MongoDB:</p>
            <code>tags contains "new" and name starts with "A"</code>
            <code>{'{"age": {"$gte": 18}}'}</code>
          </Empty>
        </div>
      )}
    </Page>
  );
}
