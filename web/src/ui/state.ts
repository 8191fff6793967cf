/** working, changing, needs a look, failed, planned, not known, done */
export type State = "ok" | "move" | "warn" | "bad" | "plan" | "off" | "done";

/** A state with the word that the page uses for it. */
export type Status = readonly [state: State, word: string];

export const isTrouble = ([state]: Status) => state === "warn" || state === "bad";

/** Returns a rank for sorting, which is higher the sooner a person should look. */
export const urgency = ([state]: Status) => ["move", "off", "warn", "bad"].indexOf(state);
