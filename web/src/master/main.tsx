/** The master's site. */
import { webAddress } from "../ui/route";
import { mountSection } from "../ui/Shell";
import { subscribed } from "./Frameworks";
import { section } from "./section";
import { clusterName } from "./store";

mountSection(section, {
  name: () => clusterName.value,
  neighbours: () =>
    subscribed.value.flatMap(({ info }) => {
      const href = info.name === "marathon" && webAddress(info.webui_url);
      return href ? [{ kind: "site", name: "Services", href }] : [];
    }),
});
