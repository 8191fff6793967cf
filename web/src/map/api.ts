/** The URLs of the app's routes, on its own port and behind the gateway. */
import { apiUrl } from "../ui/place";

export const segments = (...parts: string[]) => parts.map(encodeURIComponent).join("/");

/** Returns the URL of /api/PATH. Parameters without a value are left out. */
export function api(path: string, query: Record<string, string> = {}): string {
  const search = String(new URLSearchParams(Object.entries(query).filter(([, value]) => value)));
  return apiUrl("scope", `api${path && "/"}${path}${search && "?"}${search}`);
}

/** The parameter that makes the app write the times in its sentences in the reader's zone. */
export const zone = () => ({ tz: String(-new Date().getTimezoneOffset()) });
