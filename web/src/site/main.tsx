/** The gateway's site, which holds the sections of all daemons. */
import { mount } from "../ui/Shell";
import { MENU } from "./menu";
import { Account, badge, clusterName, connect, isKnown, Notice } from "./session";

connect();
mount({ name: () => clusterName.value, entries: MENU, ready: isKnown, badge, Account, Notice });
