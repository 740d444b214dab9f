import { count } from "../lib/format";
import { useLoad } from "../lib/load";
import { Badge, Card, Figures, Table } from "../ui/layout";
import { Await, Empty } from "../ui/states";
import { Visible } from "../ui/stored";
import {
  type ClusterNode,
  type ClusterStatus,
  type Shard,
  readClusterStatus,
} from "./cluster_status";

const SLOTS = 16384;
const COLOURS = ["teal", "amber", "blue", "violet", "rose", "slate"];

const colourOf = (node: string) => COLOURS[(Number(node) - 1) % COLOURS.length] ?? "leaderless";
const isUp = (node: ClusterNode) => node.state.startsWith("up");
const leaderOf = (shard: Shard) => (shard.leader === "none" ? "no leader" : `node ${shard.leader}`);

const NodeName = ({ id }: { id: string }) => (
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
            left: `${(100 * shard.firstSlot) / SLOTS}%`,
            width: `${(100 * shard.slotCount) / SLOTS}%`,
          }}
          title={`Shard ${shard.id}, slots ${shard.slots}, ${leaderOf(shard)}`}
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

function Role({ shard, node }: { shard: Shard; node: ClusterNode }) {
  if (shard.leader === node.id) return <span class={`type ${colourOf(node.id)}`}>leader</span>;
  const role = shard.voters.includes(node.id)
    ? "follower"
    : shard.learners.includes(node.id) && "learner";
  if (!role) return null;
  return isUp(node) ? <span class="muted">{role}</span> : <Badge tone="bad">down</Badge>;
}

function Picture({ status: { nodes, shards, outlook } }: { status: ClusterStatus }) {
  if (nodes.length === 0) return <Empty icon="topology" title={outlook} />;
  const data = shards.filter(({ id }) => id !== "meta");
  const led = data.filter(({ leader }) => leader !== "none");
  const isSettled = outlook === "settled";
  return (
    <>
      <Figures
        items={[
          ["Nodes up", `${nodes.filter(isUp).length} of ${nodes.length}`],
          ["Shards with a leader", `${led.length} of ${data.length}`],
          [
            "Placement",
            isSettled ? "Settled" : "Not settled",
            outlook.startsWith("next") && outlook,
          ],
        ]}
      />
      <Card
        title="Shards and leaders"
        about="Each shard owns a range of hash slots. Its leader takes the writes, and the followers copy them by Raft."
      >
        <SlotMap shards={data} />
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
          rows={shards.map((shard) => [
            shard.id,
            <span class="nowrap">{shard.slots}</span>,
            ...nodes.map((node) => <Role shard={shard} node={node} />),
            shard.term,
            shard.applied,
            shard.notes ||
              (shard.id === "meta" && <span class="muted">holds the table of nodes</span>),
          ])}
        />
      </Card>
      <Card title="Nodes">
        <Table
          label="Nodes"
          columns={["Node", "Address", "State", "Replicas", "Leads"]}
          numeric={[3, 4]}
          rows={nodes.map((node) => [
            <>
              <NodeName id={node.id} /> {node.isSelf && <Badge>this node</Badge>}
            </>,
            <span class="mono">{node.address}</span>,
            <Badge tone={node.state === "up" ? "good" : isUp(node) ? "warn" : "bad"}>
              <Visible value={node.state} />
            </Badge>,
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
