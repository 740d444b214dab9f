import { count } from "../lib/format";
import { useLoad } from "../lib/load";
import { Badge, Card, Figures, Table } from "../ui/layout";
import { Await, Empty } from "../ui/states";
import { Visible } from "../ui/stored";
import {
  type ClusterNode,
  type ClusterStatus,
  type Group,
  type Shard,
  readClusterStatus,
} from "./cluster_status";

const SLOTS = 16384;
const COLOURS = ["teal", "amber", "blue", "violet", "rose", "slate"];
const NO_CLUSTER = "This node belongs to no cluster yet; its log says what it waits for.";

const colourOf = (node: number | null) =>
  node === null ? "leaderless" : COLOURS[(node - 1) % COLOURS.length];
const leaderOf = (shard: Shard) => (shard.leader === null ? "no leader" : `node ${shard.leader}`);
const slotsOf = (shard: Shard) => `${shard.first_slot}-${shard.last_slot}`;

const NodeName = ({ id }: { id: number }) => (
  <span class={`swatch ${colourOf(id)}`}>Node {id}</span>
);

const SlotMap = ({ shards }: { shards: Shard[] }) => (
  <div>
    <ul class="slots" aria-label="Hash slots">
      {shards.map((shard) => (
        <li
          key={shard.id}
          class={`block ${colourOf(shard.leader)}`}
          style={{
            left: `${(100 * shard.first_slot) / SLOTS}%`,
            width: `${(100 * (shard.last_slot - shard.first_slot + 1)) / SLOTS}%`,
          }}
          title={`Shard ${shard.id}, slots ${slotsOf(shard)}, ${leaderOf(shard)}`}
        >
          <strong>Shard {shard.id}</strong>
          <span>{leaderOf(shard)}</span>
        </li>
      ))}
    </ul>
    <div class="scale" aria-hidden="true">
      <span>slot 0</span>
      <span>{count(SLOTS - 1)}</span>
    </div>
  </div>
);

function Role({ group, node }: { group: Group; node: ClusterNode }) {
  if (group.leader === node.id) return <span class={`type ${colourOf(node.id)}`}>leader</span>;
  const role = group.voters.includes(node.id)
    ? "follower"
    : group.learners.includes(node.id) && "learner";
  if (!role) return null;
  return node.up ? <span class="muted">{role}</span> : <Badge tone="bad">down</Badge>;
}

function State({ node: { up, leaving, drained, problem } }: { node: ClusterNode }) {
  const remarks = [leaving && "leaving", drained && "drained", problem].filter(Boolean);
  return (
    <Badge tone={!up ? "bad" : remarks.length > 0 ? "warn" : "good"}>
      <Visible value={[up ? "up" : "down", ...remarks].join(", ")} />
    </Badge>
  );
}

function Picture({ status }: { status: ClusterStatus }) {
  const { nodes, shards, meta } = status;
  if (meta === null) return <Empty icon="topology" title={NO_CLUSTER} />;
  const led = shards.filter(({ leader }) => leader !== null);
  const rowOf = (name: string, slots: string, group: Group) => [
    name,
    <span class="nowrap">{slots}</span>,
    ...nodes.map((node) => <Role group={group} node={node} />),
    group.term ?? "-",
    group.applied ?? "-",
    group.notes || (group === meta && <span class="muted">holds the table of nodes</span>),
  ];
  return (
    <>
      <Figures
        items={[
          ["Nodes up", `${nodes.filter(({ up }) => up).length} of ${nodes.length}`],
          ["Shards with a leader", `${led.length} of ${shards.length}`],
          ["Replicas per shard", String(status.replicas), status.warnings.join("; ")],
          [
            "Placement",
            status.settled ? "Settled" : "Not settled",
            status.next_step !== null && `next: ${status.next_step}`,
          ],
        ]}
      />
      <Card
        title="Shards and leaders"
        about="Each shard owns a range of hash slots. Its leader takes the writes, and the followers copy them by Raft."
      >
        <SlotMap shards={shards} />
        <Table
          label="Shards"
          columns={[
            "Shard",
            "Slots",
            ...nodes.map(({ id }) => <NodeName id={id} />),
            "Term",
            "Applied",
            "Notes",
          ]}
          numeric={[nodes.length + 2, nodes.length + 3]}
          rows={[
            ...shards.map((shard) => rowOf(String(shard.id), slotsOf(shard), shard)),
            rowOf("meta", "-", meta),
          ]}
        />
      </Card>
      <Card title="Nodes">
        <Table
          label="Nodes"
          columns={["Node", "Address", "Zone", "State", "Replicas", "Leads"]}
          numeric={[4, 5]}
          rows={nodes.map((node) => [
            <>
              <NodeName id={node.id} /> {node.id === status.self && <Badge>this node</Badge>}
            </>,
            <span class="mono">{node.client_address ?? "-"}</span>,
            node.zone ?? "-",
            <State node={node} />,
            node.replicas,
            node.leads,
          ])}
        />
      </Card>
    </>
  );
}

export function Cluster() {
  const loaded = useLoad(readClusterStatus, [], { periodMs: 1000 });
  return <Await loaded={loaded}>{(status) => <Picture status={status} />}</Await>;
}
