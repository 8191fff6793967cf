/** The master's own site. */
import { signal } from "@preact/signals";
import { lost, poll } from "../ui/live";
import { Note } from "../ui/parts";
import { webAddress } from "../ui/route";
import { mountSection } from "../ui/Shell";
import { Overview } from "./Overview";
import { section } from "./section";
import { readFrameworks, summary } from "./store";

const LOOK_EVERY_MS = 10_000;

const schedulerUrl = signal<string | undefined>(undefined);
poll(async () => {
  const scheduler = (await readFrameworks()).find(({ info, word }) => info.name === "marathon" && word !== "completed");
  schedulerUrl.value = webAddress(scheduler?.info.webui_url);
}, LOOK_EVERY_MS);

/** The content policy lets the page ask only its own master, so it offers links to the others. */
function OtherMasters() {
  const others = summary.value?.masters.filter((address) => address !== summary.value?.leader) ?? [];
  const isBehindGateway = location.pathname !== "/";
  if (!lost.value || others.length === 0 || isBehindGateway) return null;
  return (
    <Note state="off">
      <p class="row">
        Another master may have taken over:
        {others.map((address) => (
          <a href={`//${address}/${location.hash}`}>{address}</a>
        ))}
      </p>
    </Note>
  );
}

mountSection(
  { ...section, pages: [{ path: "overview", title: "Overview", List: Overview }, ...section.pages] },
  {
    name: () => summary.value?.cluster ?? "",
    neighbours: () => (schedulerUrl.value ? [{ kind: "site", name: "Services", href: schedulerUrl.value }] : []),
    Notice: OtherMasters,
  },
);
