/** For pages that read one thing, which may be missing or out of reach. */
import { get, Refusal } from "./http";
import { Head, Loading, Note } from "./parts";

/** Returns `undefined` for status 404. */
export async function getIfThere<T>(url: string): Promise<T | undefined> {
  try {
    return await get<T>(url);
  } catch (failure) {
    if (failure instanceof Refusal && failure.status === 404) return undefined;
    throw failure;
  }
}

/** Stands for a page that has no data: it says that it is loading, or names the error. */
export const Unread = ({ what, error }: { what: string; error?: string }) =>
  error ? <Head say={`${what} cannot be shown.`} more={error} /> : <Loading />;

/** Warns that the data on the page are older than the error. */
export const Outdated = ({ error }: { error?: string }) =>
  error ? <Note state="bad">This may be out of date, because it cannot be read now. {error}</Note> : null;
