import { useLoad } from "../lib/load";
import { isCluster, readInfo } from "../lib/server";
import { Page } from "../ui/layout";
import { Await } from "../ui/states";
import { Cluster } from "./cluster";
import { Replication } from "./replication";

export function TopologyView() {
  const loaded = useLoad(readInfo, [], { periodMs: 1000 });
  return (
    <Page title="Topology" about="The servers that hold copies or shards of this data.">
      <Await loaded={loaded}>
        {(info) => (isCluster(info) ? <Cluster /> : <Replication info={info} />)}
      </Await>
    </Page>
  );
}
