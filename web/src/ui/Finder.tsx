/** Ctrl K: go to anything by a part of its name. Each section searches its own data. */
import { useEffect, useState } from "preact/hooks";
import { Dialog } from "./Act";
import { link } from "./route";
import { type Entry, matching, type Target } from "./section";

const SHOWN = 12;
const SHOWN_OF_A_KIND = 5;
const PAUSE_MS = 120; // between the last key and the search

/** Puts exact names first, and keeps one kind from filling the list while there are others. */
function ranked(terms: string[], targets: Target[]): Target[] {
  const seen = new Map<string, number>();
  const scored = targets.map((target) => {
    const place = seen.get(target.kind) ?? 0;
    seen.set(target.kind, place + 1);
    const exact = target.name.toLowerCase() === terms.join(" ");
    return { target, score: exact ? 0 : place >= SHOWN_OF_A_KIND ? 3 : target.kind === "task" ? 2 : 1 };
  });
  return scored
    .sort((a, b) => a.score - b.score)
    .slice(0, SHOWN)
    .map(({ target }) => target);
}

/** Returns the answers of the sections so far, in the order of the menu, and how many have failed or are still open. */
function useAnswers(entries: Entry[], text: string) {
  const [answers, setAnswers] = useState<{ text: string; lists: (Target[] | "open" | "failed")[] }>();
  useEffect(() => {
    if (!text) return;
    const loads = [...new Set(entries.map(({ load }) => load))];
    const lists: (Target[] | "open" | "failed")[] = loads.map(() => "open");
    let wanted = true;
    const ask = async (load: Entry["load"], at: number) => {
      try {
        lists[at] = (await (await load()).section.search?.(text.split(" "))) ?? [];
      } catch {
        lists[at] = "failed";
      }
      if (wanted) setAnswers({ text, lists });
    };
    const timer = setTimeout(() => loads.forEach((load, at) => void ask(load, at)), PAUSE_MS);
    return () => {
      wanted = false;
      clearTimeout(timer);
    };
  }, [text]);
  const lists = answers?.text === text ? answers.lists : text ? ["open" as const] : [];
  return {
    targets: lists.flatMap((list) => (typeof list === "string" ? [] : list)),
    open: lists.includes("open"),
    failed: lists.includes("failed"),
  };
}

export function Finder({ entries, onClose }: { entries: Entry[]; onClose: () => void }) {
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const [entered, setEntered] = useState(false);
  const terms = text.split(" ");
  const pages = entries.map(({ path, title }) => ({ kind: "page", name: title, href: link(path) }));
  const { targets, open, failed } = useAnswers(entries, text);
  const found = ranked(terms, [...matching(terms, pages), ...targets]);

  // Enter may be pressed before the answers are there.
  useEffect(() => {
    const target = found[chosen];
    if (!entered || !target) return;
    location.href = target.href;
    onClose();
  });

  function onKey(event: KeyboardEvent) {
    if (event.key === "ArrowDown") setChosen(Math.max(0, Math.min(chosen + 1, found.length - 1)));
    else if (event.key === "ArrowUp") setChosen(Math.max(chosen - 1, 0));
    else if (event.key === "Enter") setEntered(true);
    else return;
    event.preventDefault();
  }

  return (
    <Dialog title="Find" onClose={onClose}>
      <input
        aria-label="Name"
        onKeyDown={onKey}
        onInput={({ currentTarget: { value } }) => {
          setText(value.toLowerCase().trim().replace(/^\//, "").replace(/\s+/g, " "));
          setChosen(0);
          setEntered(false);
        }}
      />
      <div class="links">
        {found.map(({ kind, name, href }, i) => (
          <a href={href} aria-current={i === chosen || undefined} onClick={onClose}>
            {name}
            <span class="end dim">{kind}</span>
          </a>
        ))}
        {found.length === 0 && <p>{open ? "Searching…" : "Nothing has that name."}</p>}
        {failed && <p class="dim">A daemon did not answer, so some results may be missing.</p>}
      </div>
    </Dialog>
  );
}
