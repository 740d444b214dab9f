import type { ComponentChildren } from "preact";
import { count, duration, plural } from "../lib/format";
import { type Info, fieldsOf, isReplica } from "../lib/server";
import { Badge, Card, Progress, Table } from "../ui/layout";
import { Empty, Notice } from "../ui/states";
import { Stored, Visible } from "../ui/stored";

const addressOf = (host = "", port = "") =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;

const lagOf = ({ lag_commits, lag_seconds }: Info) =>
  Number(lag_commits) + Number(lag_seconds) === 0
    ? "up to date"
    : `${plural(Number(lag_commits), "commit")} and ${duration(Number(lag_seconds))} behind`;

const Server = (props: {
  role: string;
  address: string;
  isSelf?: boolean;
  children?: ComponentChildren;
}) => (
  <div class={`server ${props.isSelf ? "self" : ""}`}>
    <span class="muted">{props.role}</span>
    <Stored value={props.address} />
    <div class="facts">{props.children}</div>
  </div>
);

const ReplicaState = ({ replica }: { replica: Info }) =>
  replica.state === "online" ? (
    <Badge tone="good">online</Badge>
  ) : (
    <div class="facts">
      <Badge tone="warn">copying</Badge>
      <Progress
        label="Full copy"
        done={Number(replica.sent_bytes)}
        total={Number(replica.total_bytes)}
      />
    </div>
  );

function LinkState({ info }: { info: Info }) {
  if (info.master_link_status === "up") return <Badge tone="good">link up</Badge>;
  if (info.master_sync_in_progress !== "1") return <Badge tone="bad">link down</Badge>;
  return (
    <>
      <Badge tone="warn">full copy: {info.master_sync_phase}</Badge>
      <Progress label="Full copy" done={Number(info.master_sync_perc)} total={100} />
    </>
  );
}

const Flow = ({ info, replicas }: { info: Info; replicas: Info[] }) => (
  <div class="flow">
    {isReplica(info) && (
      <div>
        <Server role="Primary" address={addressOf(info.master_host, info.master_port)}>
          <LinkState info={info} />
        </Server>
      </div>
    )}
    <div>
      <Server
        role={isReplica(info) ? "This replica" : "This server"}
        address={addressOf(location.hostname.replace(/[[\]]/g, ""), info.tcp_port)}
        isSelf
      >
        <span>at commit {count(Number(info.master_repl_offset))}</span>
        {isReplica(info) && <span>{lagOf(info)}</span>}
      </Server>
    </div>
    {replicas.length > 0 && (
      <div>
        {replicas.map((replica) => (
          <Server role="Replica" address={addressOf(replica.ip, replica.port)}>
            {lagOf(replica)}
          </Server>
        ))}
      </div>
    )}
  </div>
);

export function Replication({ info }: { info: Info }) {
  const replicas = Array.from({ length: Number(info.connected_slaves) }, (_, i) =>
    fieldsOf(info[`slave${i}`] ?? "", ",", "="),
  );
  return (
    <>
      {info.master_link_error && (
        <Notice tone="bad">
          The link to the primary is down: <Visible value={info.master_link_error} />
        </Notice>
      )}
      <Card
        title="Replication"
        about="Commits flow from a primary to its replicas, which are read-only."
      >
        <Flow info={info} replicas={replicas} />
      </Card>
      <Card title="Replicas of this server">
        {replicas.length === 0 ? (
          <Empty icon="topology" title="No replicas">
            To add one, start another server with <code>--replicaof HOST:{info.tcp_port}</code>
          </Empty>
        ) : (
          <Table
            label="Replicas"
            columns={["Address", "State", "Applied", "On disk", "Lag in commits", "Lag in time"]}
            numeric={[2, 3, 4, 5]}
            rows={replicas.map((replica) => [
              <Stored value={addressOf(replica.ip, replica.port)} />,
              <ReplicaState replica={replica} />,
              count(Number(replica.offset)),
              count(Number(replica.durable_offset)),
              count(Number(replica.lag_commits)),
              duration(Number(replica.lag_seconds)),
            ])}
          />
        )}
      </Card>
    </>
  );
}
