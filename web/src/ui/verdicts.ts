/** A scheduler's own judgement of the services or jobs that need a person. */
import { getIfThere } from "./reading";

export interface Verdict {
  id: string;
  state: "bad" | "warn";
  word: string;
  /** Whole sentences. */
  text: string;
}

/** Returns the verdicts by their ids. A scheduler of an earlier release does not have the route, and gives none. */
export async function readVerdicts(url: string): Promise<Map<string, Verdict>> {
  const answer = await getIfThere<{ verdicts: Verdict[] }>(url);
  return new Map(answer?.verdicts.map((verdict) => [verdict.id, verdict]));
}
