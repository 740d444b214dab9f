import { brief, count, duration, size, span } from "../lib/format";
import { roleOf, serverInfo } from "../lib/server";
import { Card, Figures, Page, Progress, Table } from "../ui/layout";
import { Empty, Loading } from "../ui/states";
import { Chart, type Line } from "./chart";
import { type Sample, samples } from "./samples";

const BUSIEST_COMMANDS = 6;
const AVERAGED_SAMPLES = 10;

const THROUGHPUT: Line[] = [{ name: "Commands/s", field: "throughput", colour: "teal" }];
const LATENCY: Line[] = [
  { name: "Median", field: "p50", colour: "blue" },
  { name: "p99", field: "p99", colour: "amber" },
];
const MEMORY: Line[] = [
  { name: "Engine", field: "used", colour: "violet" },
  { name: "Resident", field: "resident", colour: "teal" },
  { name: "Clients", field: "buffers", colour: "amber" },
  { name: "Budget", field: "budget", colour: "slate", isLimit: true },
];

function BusiestCommands({ history }: { history: Sample[] }) {
  const recent = history
    .flatMap(({ commands }) => (commands ? [commands] : []))
    .slice(-AVERAGED_SAMPLES);
  const rates = new Map<string, number>();
  for (const [name, rate] of recent.flat())
    rates.set(name, (rates.get(name) ?? 0) + rate / recent.length);
  const busiest = [...rates].sort((a, b) => b[1] - a[1]).slice(0, BUSIEST_COMMANDS);
  return (
    <Card
      title="Busiest commands"
      about="The average of the last ten samples, with the console's own commands."
    >
      {busiest.length === 0 ? (
        <Empty icon="overview" title="No commands yet" />
      ) : (
        <Table
          label="Commands"
          columns={["Command", "Per second", "Compared"]}
          numeric={[1]}
          rows={busiest.map(([name, rate]) => [
            <span class="mono">{name.toUpperCase().replace("|", " ")}</span>,
            brief(rate),
            <Progress
              label="Compared with the busiest"
              done={(100 * rate) / busiest[0][1]}
              total={100}
            />,
          ])}
        />
      )}
    </Card>
  );
}

export function OverviewView() {
  const history = samples.use();
  const info = serverInfo.use();
  const now = history.at(-1);
  const about = info.ashlar_version
    ? `${roleOf(info)} on port ${info.tcp_port}, version ${info.ashlar_version}, up for ${span(Number(info.uptime_in_seconds))}.`
    : "Throughput, latency and memory, sampled every second.";
  const show = (value: number | undefined, format: (n: number) => string) =>
    value === undefined ? "–" : format(value);
  return (
    <Page title="Overview" about={about}>
      {now === undefined ? (
        <Loading />
      ) : (
        <>
          <Figures
            items={[
              ["Throughput", show(now.throughput, brief), "commands per second"],
              ["Latency, p99", show(now.p99, duration), `median ${show(now.p50, duration)}`],
              ["Engine memory", show(now.used, size), `of a budget of ${show(now.budget, size)}`],
              ["Clients", show(now.clients, count), "connected"],
            ]}
          />
          <div class="grid">
            <Chart
              title="Throughput"
              about="Commands per second, from all clients."
              lines={THROUGHPUT}
              format={brief}
              samples={history}
            />
            <Chart
              title="Latency"
              about="The time to run a command, without the network."
              lines={LATENCY}
              format={duration}
              samples={history}
            />
            <Chart
              title="Memory"
              about="What the engine has allocated, and what the process holds in RAM."
              lines={MEMORY}
              format={size}
              isBinary
              samples={history}
            />
            <BusiestCommands history={history} />
          </div>
        </>
      )}
    </Page>
  );
}
