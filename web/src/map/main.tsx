/** The site of paddock-scope. */
import { mountSection } from "../ui/Shell";
import { section } from "./section";
import { about } from "./store";

// This site has no other page, so the map and its worker load at once. The section reports a failure.
import("./MapPage").catch(() => undefined);
mountSection(section, { name: () => about.value?.hostname ?? "" });
