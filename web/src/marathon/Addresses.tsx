/** The addresses at which an app answers. The name that other tasks use comes first. */
import { addressOf, isLoopback, KINDS, readEntries } from "../names/entries";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { Pane } from "../ui/parts";
import { apiUrl, inSite } from "../ui/place";
import { may } from "../ui/rights";
import "../ui/settings.css";
import { info, working } from "./store";
import type { App } from "./wire";

const POLL_MS = 5000;
const NAMES_SHOWN = 3;
const INSIDE = "Inside the cluster";

interface Address {
  kind: string;
  text: string;
  href?: string;
}

const portsOf = (app: App) => [...(app.portDefinitions ?? []), ...(app.container?.portMappings ?? [])];

async function dnsNames(app: App): Promise<Address[]> {
  if (app.dnsNames?.length) return app.dnsNames.slice(0, NAMES_SHOWN).map((text) => ({ kind: INSIDE, text }));
  const framework = info.value?.name ?? "marathon";
  const { Domain = "mesos" } = may("view") ? await get<{ Domain?: string }>(apiUrl("dns", "v1/config")) : {};
  const name = `${app.id.split("/").filter(Boolean).reverse().join(".")}.${framework}.${Domain}`;
  const vips = portsOf(app)
    .flatMap(({ labels = {} }) => Object.entries(labels))
    .filter(([key, value]) => /^vip/i.test(key) && value.startsWith("/"))
    .map(([, value]) => value.replaceAll("/", "").replace(":", `.${framework}.l4lb.thisdcos.directory:`));
  const confirmed = await Promise.all(
    [...vips, name].map(async (text) => {
      const hosts = await get<{ ip: string }[]>(
        apiUrl("dns", `v1/hosts/${encodeURIComponent(text.split(":")[0] ?? "")}`),
      );
      return hosts.some(({ ip }) => ip) ? [{ kind: INSIDE, text }] : [];
    }),
  );
  return confirmed.flat();
}

async function balanced(app: App): Promise<Address[]> {
  const { entries } = await readEntries();
  return entries
    .filter((entry) => entry.app === app.id && !isLoopback(entry))
    .map((entry) => ({ kind: KINDS[entry.kind], text: addressOf(entry) }));
}

function published(app: App): Address[] {
  const { DCOS_SERVICE_NAME: name, DCOS_SERVICE_PORT_INDEX: index } = app.labels ?? {};
  if (!name || !index || working(app) === 0) return [];
  const path = `service/${name.split("/").filter(Boolean).map(encodeURIComponent).join("/")}/`;
  return [{ kind: "Through the gateway", text: `/${path}`, href: apiUrl("gateway", path) }];
}

function Confirmed({ app }: { app: App }) {
  const names = usePolled(app.version, () => dnsNames(app), POLL_MS);
  const entries = usePolled(app.version, () => balanced(app), POLL_MS);
  const addresses = [...(names.data ?? []), ...(entries.data ?? []), ...published(app)];
  return (
    <Pane title="Addresses">
      {addresses.length > 0 && (
        <dl class="settings across">
          {addresses.map(({ kind, text, href }) => (
            <div>
              <dt class="dim">{kind}</dt>
              <dd>
                <code>{href ? <a href={href}>{text}</a> : text}</code>
              </dd>
            </div>
          ))}
        </dl>
      )}
      {addresses.length === 0 && names.data && entries.data && <p>No name or balancer leads to it now.</p>}
      {names.error && <p class="dim">Its names are not known, because no DNS server answers.</p>}
      {entries.error && <p class="dim">Its ports at the balancer are not known, because no balancer answers.</p>}
    </Pane>
  );
}

/** Only the gateway reaches the DNS server and the balancer. */
export const Addresses = ({ app }: { app: App }) => (inSite ? <Confirmed app={app} /> : null);
