/** zk-migrate's site. */
import { mountSection } from "../ui/Shell";
import { section } from "./section";

mountSection(section, { name: () => "zk-migrate" });
