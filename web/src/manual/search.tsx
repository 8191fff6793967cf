/** The search above each page of the manual. It fetches the text that manual.js wrote when the reader begins to type. */
import MiniSearch, { type SearchResult } from "minisearch";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { get, messageOf } from "../ui/http";
import "./manual.css";

const RESULTS_SHOWN = 12;
const EXCERPT = { before: 60, after: 140 };
const MAIN_PATH = /^manual\.(start|guides|operations|moving)\./;

/** The text below one heading. Its id is its address. */
interface Passage {
  id: string;
  title: string;
  heading: string;
  text: string;
}

type Found = Passage & Pick<SearchResult, "terms">;

let index: Promise<MiniSearch<Passage>> | undefined;

async function readIndex() {
  const fields = ["title", "heading", "text"];
  const made = new MiniSearch<Passage>({ fields, storeFields: fields });
  await made.addAllAsync(await get<Passage[]>("manual.txt"), { chunkSize: 100 });
  return made;
}

async function find(query: string): Promise<Found[]> {
  const results = (await (index ??= readIndex())).search(query, {
    prefix: true,
    combineWith: "AND",
    boost: { heading: 4, title: 2 },
    boostDocument: (id: string) => (MAIN_PATH.test(id) ? 2 : 1),
  });
  return results.slice(0, RESULTS_SHOWN) as (SearchResult & Passage)[];
}

function excerptOf({ text, terms }: Found): string {
  const longest = terms.reduce((a, b) => (b.length > a.length ? b : a), "");
  const at = Math.max(text.toLowerCase().indexOf(longest), 0);
  const [from, to] = [text.lastIndexOf(" ", at - EXCERPT.before) + 1, text.indexOf(" ", at + EXCERPT.after)];
  return `${from > 0 ? "… " : ""}${to < 0 ? text.slice(from) : `${text.slice(from, to)} …`}`;
}

function Results({ query, onChoice }: { query: string; onChoice: () => void }) {
  const [{ found, error }, setAnswer] = useState<{ found?: Found[]; error?: string }>({});
  useEffect(() => {
    find(query).then(
      (found) => setAnswer({ found }),
      (failure) => {
        index = undefined;
        setAnswer({ error: messageOf(failure) });
      },
    );
  }, [query]);
  if (!found) return <p role="status">{error ? `The search could not be loaded: ${error}` : "Searching…"}</p>;
  if (found.length === 0) return <p role="status">No section has all of these words.</p>;
  return (
    <ol class="pane" aria-label="Results">
      {found.map((each) => (
        <li key={each.id}>
          <a href={each.id} onClick={onChoice}>
            <b>{each.heading === each.title ? each.title : `${each.title}: ${each.heading}`}</b>
          </a>
          <p class="dim">{excerptOf(each)}</p>
        </li>
      ))}
    </ol>
  );
}

function Search() {
  const [query, setQuery] = useState("");
  return (
    <>
      <input
        type="search"
        aria-label="Search the manual"
        placeholder="Search the manual"
        value={query}
        onInput={(event) => setQuery(event.currentTarget.value)}
      />
      {query.trim() && <Results query={query} onChoice={() => setQuery("")} />}
    </>
  );
}

document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "system";
const place = document.querySelector("[role=search]");
if (place) render(<Search />, place);
