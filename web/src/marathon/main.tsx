/** The scheduler's site. */
import { webAddress } from "../ui/route";
import { mountSection } from "../ui/Shell";
import { section } from "./section";
import { info } from "./store";

mountSection(section, {
  name: () => info.value?.name ?? "",
  neighbours() {
    const href = webAddress(info.value?.marathon_config.mesos_leader_ui_url);
    return href ? [{ kind: "site", name: "Agents and tasks", href }] : [];
  },
});
