/** The overview's answer to "what runs": the first services, with those in trouble first. */
import { working } from "../marathon/store";
import type { App } from "../marathon/wire";
import { workCell } from "../marathon/words";
import { byName, count } from "../ui/format";
import { get } from "../ui/http";
import { ServiceLink, To } from "../ui/links";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Pane } from "../ui/parts";
import { apiUrl } from "../ui/place";
import { link } from "../ui/route";
import { type State, urgency } from "../ui/state";
import type { Trouble } from "./wire";

const SERVICES_SHOWN = 12;
const POLL_MS = 3000;

export function Running({ troubles }: { troubles: Trouble[] }) {
  const url = apiUrl("marathon", "v2/apps?embed=apps.counts");
  const { data, error } = usePolled(url, () => get<{ apps: App[] }>(url), POLL_MS);
  if (error || !data?.apps.length) return null;
  const judged = new Map(troubles.map(({ page, state }) => [page.join("/"), state]));
  const stateOf = (app: App): State =>
    judged.get(`services${app.id}`) ?? (app.instances === 0 ? "plan" : working(app) < app.instances ? "move" : "ok");
  const rank = (app: App) => urgency([stateOf(app), ""]);
  const first = [...data.apps].sort((a, b) => rank(b) - rank(a) || byName(a.id, b.id)).slice(0, SERVICES_SHOWN);
  return (
    <Pane title="Services" aside={<To href={link("services")}>{count(data.apps.length, "app")}</To>}>
      <ul class="tiles">
        {first.map((app) => (
          <li key={app.id} class="row">
            <Mark state={stateOf(app)} />
            <ServiceLink id={app.id} />
            <span class="end dim">{workCell(working(app), app.instances)}</span>
          </li>
        ))}
      </ul>
    </Pane>
  );
}
