import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { count, duration, plural } from "../lib/format";
import { Select } from "../ui/controls";
import { Badge, Progress, Table } from "../ui/layout";
import { Stored } from "../ui/stored";
import type { Plan, Step } from "./query";

const INDENT_PX = 16;

function rowsOf(step: Step, depth: number, totalUs: number): ComponentChildren[][] {
  const row = [
    <div
      class={depth ? "step nested" : "step"}
      style={{ marginLeft: `${Math.max(depth - 1, 0) * INDENT_PX}px` }}
    >
      <strong>{step.step}</strong> {step.details && <Stored value={step.details} />}
    </div>,
    count(step.rows),
    count(step.estimated_rows),
    count(step.entries_read),
    count(step.documents_read),
    duration(step.time_us / 1e6),
    <Progress label="Share of the time" done={step.time_us} total={totalUs} />,
  ];
  return [row, ...step.steps.flatMap((child) => rowsOf(child, depth + 1, totalUs))];
}

/** Shows a misspelt field, or a value of another type than the documents have. */
function FieldTable({ plan }: { plan: Plan }) {
  if (!plan.fields) return null;
  const documents = plural(plan.documents_examined ?? 0, "document");
  return (
    <Table
      label="Fields"
      columns={[
        "Field",
        `Of ${documents} ${plan.documents_sampled ? "sampled" : "examined"}`,
        "Types",
      ]}
      numeric={[1]}
      rows={Object.entries(plan.fields).map(([name, field]) => [
        <Stored value={name} />,
        field.documents ? count(field.documents) : <Badge tone="warn">none</Badge>,
        Object.entries(field.types)
          .map(([type, number]) => `${count(number)} ${type}`)
          .join(", "),
      ])}
    />
  );
}

export function PlanTable({ whole }: { whole: Plan }) {
  const [chosen, choose] = useState(0);
  const shards = whole.shards ?? [];
  const plan = shards[chosen] ?? whole;
  return (
    <>
      <div class="toolbar">
        <div class="facts">
          <Badge tone={plan.plan === "scan" ? "warn" : "good"}>
            <Stored value={plan.plan} />
          </Badge>
          <span>
            {plural(whole.documents_read, "document")} read for {plural(whole.rows, "row")} in{" "}
            {duration(whole.time_us / 1e6)}
            {shards.length > 1 && `, summed over ${shards.length} shards`}
          </span>
        </div>
        {shards.length > 1 && (
          <Select
            label="Shard"
            hidesLabel
            options={[...shards.keys()]}
            nameOf={(i) => `Shard ${shards[i]?.shard}`}
            value={chosen}
            onChange={choose}
          />
        )}
      </div>
      <Table
        label="Steps"
        columns={["Step", "Rows", "Estimated", "Index entries", "Documents", "Time", "Share"]}
        numeric={[1, 2, 3, 4, 5]}
        rows={rowsOf(plan.root, 0, plan.root.time_us)}
      />
      <FieldTable plan={whole} />
    </>
  );
}
