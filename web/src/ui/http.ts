/** Requests to the daemon that served the page, or through the gateway. place.ts makes their URLs. */

const TIMEOUT_MS = 30_000;

/** Sent with every request, such as a site's bearer token. */
export const extraHeaders: Record<string, string> = {};

export class Refusal extends Error {
  constructor(
    readonly status: number,
    readonly body: string,
  ) {
    super(reason(body) || `The server answered with status ${status}.`);
  }
}

/** Plain text, zk-migrate's error with its cure, the user API's description, or Marathon's with a line for each fault. */
function reason(body: string): string {
  try {
    const {
      error,
      cure = "",
      description = body,
      message = description,
      details = [],
    } = JSON.parse(body) as {
      error?: string;
      cure?: string;
      description?: string;
      message?: string;
      details?: { path: string; errors: string[] }[];
    };
    if (error) return `${error.replace(/\.$/, "")}. ${cure}`;
    return [message, ...details.map((fault) => `${fault.path}: ${fault.errors.join(", ")}`)].join("\n");
  } catch {
    return body.trim();
  }
}

/** Sends a form as a form and anything else as JSON. Throws a Refusal unless the status is 2xx. */
export async function send<T = unknown>(
  method: string,
  url: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<T> {
  const form = body instanceof URLSearchParams;
  const response = await fetch(url, {
    method,
    headers: {
      ...extraHeaders,
      Accept: "application/json",
      ...(form ? {} : { "Content-Type": "application/json" }),
      ...headers,
    },
    body: form ? body : JSON.stringify(body),
    redirect: "manual", // it would lead to another origin, which the content policy forbids
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  if (response.type === "opaqueredirect") throw new Refusal(307, "Another server leads now.");
  const text = await response.text();
  if (!response.ok) throw new Refusal(response.status, text);
  return (text ? JSON.parse(text) : undefined) as T;
}

export const get = <T>(url: string) => send<T>("GET", url);
/** Returns whether the same request may succeed later: no answer came, or the server is busy or does not lead. */
export const isTemporary = (failure: unknown) =>
  !(failure instanceof Refusal) || [307, 408, 429].includes(failure.status) || failure.status >= 500;
export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));
