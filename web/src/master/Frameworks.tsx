import { Act } from "../ui/Act";
import { count, duration } from "../ui/format";
import { get } from "../ui/http";
import { AgentLink } from "../ui/links";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { Columns, Facts, Head, Loading, Note, Pane } from "../ui/parts";
import { may } from "../ui/rights";
import { link, webAddress } from "../ui/route";
import { type Column, Table } from "../ui/Table";
import { resourceColumns } from "./Capacity";
import { frameworkStatus } from "./model";
import { masterUrl, operator, QUICK_MS, readFrameworks, useAgents } from "./store";
import { TaskTable } from "./Tasks";
import type { Framework } from "./wire";

const AGENTS_EXPLAINED = 10;

const rolesOf = ({ info }: Framework) => info.roles?.join(", ") ?? info.role ?? "";

const COLUMNS: Column<Framework>[] = [
  {
    title: "Framework",
    value: ({ info, id }) => `${info.name} ${id}`,
    cell: ({ id, info }) => <a href={link("frameworks", id)}>{info.name || id}</a>,
  },
  { title: "State", value: ({ word }) => word, cell: (framework) => <Marked status={frameworkStatus(framework)} /> },
  { title: "Tasks", wide: true, value: ({ tasks }) => tasks },
  { title: "Role", wide: true, value: rolesOf },
  ...resourceColumns<Framework>(({ held }) => held),
];

export function Frameworks() {
  const { data, error } = usePolled("frameworks", async () => (await readFrameworks()).reverse(), QUICK_MS);
  if (!data) return error ? <Note state="bad">The frameworks cannot be read: {error}</Note> : <Loading />;
  const subscribed = data.filter(({ word }) => word !== "completed").length;
  const away = data.filter(({ word }) => word === "disconnected").length;
  const all = subscribed > 0 ? count(subscribed, "framework is", "frameworks are") : "No framework is";
  return (
    <>
      <Head say={`${all} subscribed.${away > 0 ? ` ${count(away, "is", "are")} disconnected.` : ""}`} />
      <Table
        title="Frameworks"
        rows={data}
        rowKey={({ id }) => id}
        columns={COLUMNS}
        chips={{ Subscribed: "-state:completed" }}
        empty="Schedulers such as Marathon appear here when they subscribe."
      />
    </>
  );
}

function Offers({ id }: { id: string }) {
  const url = masterUrl(`paddock/waiting?framework_id=${encodeURIComponent(id)}`);
  const named = useAgents();
  const { data, error } = usePolled(url, () => get<{ agents: { id: string; message: string }[] }>(url), 3000);
  const agents = data?.agents ?? [];
  return (
    <Pane title="What it is offered, and why">
      {agents.slice(0, AGENTS_EXPLAINED).map((agent) => (
        <p>
          <AgentLink id={agent.id} name={named?.find((each) => each.id === agent.id)?.name} /> {agent.message}
        </p>
      ))}
      {agents.length > AGENTS_EXPLAINED && (
        <p class="dim">And {count(agents.length - AGENTS_EXPLAINED, "more agent")}.</p>
      )}
      {error && <p class="dim">{error}</p>}
    </Pane>
  );
}

function About({ framework }: { framework: Framework }) {
  const { id, info } = framework;
  const page = webAddress(info.webui_url);
  return (
    <Pane title="What it is">
      <Facts
        of={{
          Roles: rolesOf(framework),
          User: info.user,
          Principal: info.principal,
          "May be away": duration((info.failover_timeout ?? 0) * 1000),
          Page: page && <a href={page}>{page}</a>,
          Id: <code>{id}</code>,
        }}
      />
    </Pane>
  );
}

export function FrameworkPage({ ids: [id = ""] }: { ids: string[] }) {
  const { data, error } = usePolled(id, () => readFrameworks(id), QUICK_MS);
  if (!data) return error ? <Note state="bad">The framework cannot be read: {error}</Note> : <Loading />;
  const framework = data.find((each) => each.id === id);
  if (!framework) return <Head say="The master does not know this framework." />;
  const { info } = framework;
  const [state, word] = frameworkStatus(framework);
  const held = count(framework.tasks, "task");
  return (
    <>
      <Head say={`${info.name} is ${word}.`} more={`It has ${framework.tasks > 0 ? held : "no task"}.`}>
        {state !== "done" && may("administer") && (
          <Act
            danger
            label="Tear down"
            confirm={`Tear down ${info.name}`}
            typed={info.name}
            run={() => operator("TEARDOWN", { framework_id: { value: id } })}
          >
            <p>{held} will be killed, and the framework can never subscribe with this id again.</p>
          </Act>
        )}
      </Head>
      <Columns
        side={
          <>
            <About framework={framework} />
            {state === "ok" && <Offers id={id} />}
          </>
        }
      >
        <TaskTable scope={{ framework_id: id }} without="Framework" />
      </Columns>
    </>
  );
}
