/** Labels as a reader types them. */

/** Reads `team=pay, tier:api note="two words" -old` into the body of POST /api/tags. Throws for anything else. */
export function parseLabels(text: string): { set: Record<string, string>; remove: string[] } {
  const set = new Map<string, string>();
  const remove = [];
  for (const term of text.match(/(?:"[^"]*"|[^\s,])+/g) ?? []) {
    const [, name, value] = /^([^=:-][^=:]*)[=:](.*)$/.exec(term) ?? [];
    if (name !== undefined && value !== undefined) set.set(name, value.replace(/^"(.*)"$/, "$1"));
    else if (/^-[^=:]+$/.test(term)) remove.push(term.slice(1));
    else throw new Error(`${term} is not a label. Write name=value to set one, or -name to take one away.`);
  }
  return { set: Object.fromEntries(set), remove };
}
