/** The pages that only the gateway's site has. Their data is the list of troubles, which the site always follows. */
import type { Section } from "../ui/section";
import { Daemons } from "./Daemons";
import { Overview } from "./Overview";
import { troubles } from "./session";

export const section: Section = {
  ready: () => troubles.value !== undefined,
  pages: [
    { path: "overview", title: "Overview", List: Overview },
    { path: "daemons", title: "Daemons", List: Daemons },
  ],
};
