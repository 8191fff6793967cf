/** Cards grow with the longest name of their map, and a long name takes two lines. */
import type { Size } from "./camera";
import { CARD } from "./places";

export const LINE_HEIGHT = 16;
const LINE_LETTERS_MAX = 22;
const LETTER_WIDTH = 7.2;
/** The margins, and a mark or a count beside the name. */
const BESIDE_NAME = 38;

/** Breaks a long name after the separator that is nearest to its middle, or else at its middle. */
export function linesOf(name: string): string[] {
  const letters = [...name];
  if (letters.length <= LINE_LETTERS_MAX) return [name];
  const longer = (at: number) => Math.max(at, letters.length - at);
  const [at = Math.ceil(letters.length / 2)] = letters
    .flatMap((letter, i) => ("/-_. ".includes(letter) ? i + 1 : []))
    .filter((each) => longer(each) <= LINE_LETTERS_MAX + 3 && each < letters.length)
    .sort((a, b) => longer(a) - longer(b));
  return [letters.slice(0, at).join(""), letters.slice(at).join("")];
}

/** Returns a size that holds each of the names, and is at least `least`. */
export function cardFor(names: string[], least: Size): Size {
  const card = { ...least };
  for (const lines of names.map(linesOf)) {
    const letters = Math.min(LINE_LETTERS_MAX, Math.max(...lines.map(({ length }) => length)));
    card.width = Math.max(card.width, Math.ceil(letters * LETTER_WIDTH + BESIDE_NAME));
    card.height = Math.max(card.height, CARD.height + (lines.length - 1) * LINE_HEIGHT);
  }
  return card;
}
