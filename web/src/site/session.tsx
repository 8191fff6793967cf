/** The reader's login, and the figures beside the menu. */
import { signal } from "@preact/signals";
import { get, Refusal } from "../ui/http";
import { heardFromGateway, poll } from "../ui/live";
import { apiUrl } from "../ui/place";
import { type Me, me } from "../ui/rights";

const LOGIN = apiUrl("gateway", "acs/api/v1/auth/login.html");
const LOGOUT = apiUrl("gateway", "acs/api/v1/auth/logout");
const ASK_EVERY_MS = 3000;

export const clusterName = signal("");
export const isKnown = () => me.value !== undefined;
export const badge = () => ({});

async function readMe(): Promise<void> {
  try {
    const answer = await get<Me>(apiUrl("gateway", "paddock/v1/me"));
    if (JSON.stringify(answer) !== JSON.stringify(me.value)) me.value = answer;
    heardFromGateway();
  } catch (error) {
    if (!(error instanceof Refusal && error.status === 401)) throw error;
    location.assign(`${LOGIN}?next=${encodeURIComponent(location.pathname + location.hash)}`);
  }
}

export const connect = () => poll(readMe, ASK_EVERY_MS);

export const Account = () =>
  me.value?.name ? (
    <p class="account row">
      {me.value.name}
      <a class="end" href={LOGOUT}>
        Log out
      </a>
    </p>
  ) : null;
