/** The reader's rights, so that pages offer only what the daemons will allow. The daemons still check each request. */
import { signal } from "@preact/signals";

/** The names of `enum right` in lib/api/caller.h. */
export type Right =
  | "view"
  | "operate"
  | "administer"
  | "sandbox_read"
  | `${"service" | "job"}_${"read" | "create" | "update" | "delete"}`
  | `secret_${"list" | "read" | "create" | "update" | "delete"}`;

/** The gateway's answer to GET /paddock/v1/me. */
export interface Me {
  secure: boolean;
  name: string | null;
  /** Whether the gateway has the flag --migrate. */
  migrations: boolean;
  /** The hosts of the balancers that the gateway asks. */
  balancers?: string[];
  grants: { path: string; rights: Right[] }[];
}

/** It stays undefined on a daemon's own port, where every action is offered. */
export const me = signal<Me | undefined>(undefined);

const folder = (path: string) => `/${path}/`.replace(/\/+/g, "/");
const holds = (right: Right, test: (granted: string) => boolean) =>
  me.value?.grants.some(({ path, rights }) => rights.includes(right) && test(folder(path))) ?? true;

/** Returns whether the reader has the right at a group path. The job `shop.mail` has the path `/shop/mail`. */
export const may = (right: Right, path = "/") => holds(right, (granted) => folder(path).startsWith(granted));

/** Returns whether the reader has the right for at least one group. */
export const maySomewhere = (right: Right) => holds(right, () => true);
