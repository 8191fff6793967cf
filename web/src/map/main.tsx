/** The site of paddock-scope. */
import { mountSection } from "../ui/Shell";
import { section } from "./section";
import { about } from "./store";

mountSection(section, { name: () => about.value?.hostname ?? "" });
