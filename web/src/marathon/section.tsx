/** The pages of services, groups and deployments. */
import { get } from "../ui/http";
import { matching, type Section } from "../ui/section";
import { isTrouble } from "../ui/state";
import { Deployments } from "./Deployments";
import { Groups, groups } from "./Groups";
import { ServicePage } from "./Service";
import { Services } from "./Services";
import { api, appLink, apps, appStatus, connect, deployments, info, shortName } from "./store";
import type { App } from "./wire";

export const section: Section = {
  connect,
  ready: () => info.value !== undefined,
  pages: [
    {
      path: "services",
      title: "Services",
      List: Services,
      Detail: ServicePage,
      count: () => apps.value.length,
      trouble: () => apps.value.some((app) => isTrouble(appStatus(app))),
    },
    { path: "groups", title: "Groups", List: Groups, count: () => groups.value.length },
    { path: "deployments", title: "Deployments", List: Deployments, count: () => deployments.value.length },
  ],
  async search(terms) {
    const found = await get<{ apps: App[] }>(`${api("apps")}?id=${encodeURIComponent(terms.at(-1) ?? "")}`);
    return matching(
      terms,
      found.apps.map(({ id }) => ({ kind: "service", name: shortName(id), href: appLink(id) })),
    );
  },
};
