import { duration, size, span } from "../lib/format";
import { Card } from "../ui/layout";
import type { Engine, Job } from "./model";

// The number is the partition's ID, not its position in the picture.
const reasonOf = ({ reason }: Job) => reason.replace(/partition \d+/, "a partition");

function outcomeOf({ kind, age_ms, duration_ms, bytes_read, bytes_written }: Job): string {
  if (duration_ms === null) return `running for ${duration(age_ms / 1000)}`;
  const read = kind === "compaction" ? `${size(bytes_read ?? 0)} → ` : "";
  const time = duration_ms === 0 ? "under 1 ms" : duration(duration_ms / 1000);
  return `${read}${size(bytes_written ?? 0)} in ${time}`;
}

export function Activity({ engine }: { engine: Engine }) {
  const jobs = [...engine.running, ...engine.recent];
  return (
    <Card
      title="Activity"
      about={jobs.length === 0 && "Flushes and compactions appear here as they happen."}
    >
      {jobs.length > 0 && (
        <ol class="jobs" aria-label="Flushes and compactions" tabIndex={0}>
          {jobs.map((job) => (
            <li key={job.id}>
              <strong class={`swatch ${job.kind === "flush" ? "blue" : "violet"}`}>
                {job.kind}
              </strong>
              {job.duration_ms === null ? (
                <span class="spinner" />
              ) : (
                <span class="muted nowrap">{span(job.age_ms / 1000)} ago</span>
              )}
              <small class="muted">
                {[reasonOf(job), outcomeOf(job)].filter(Boolean).join(": ")}
              </small>
            </li>
          ))}
        </ol>
      )}
    </Card>
  );
}
