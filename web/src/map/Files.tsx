/** Browses the files of a container, and downloads them. */
import { useState } from "preact/hooks";
import { clock, number } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { Note } from "../ui/parts";
import { api, segments } from "./api";
import { bytes } from "./units";
import type { FileEntry, Listing } from "./wire";

const LISTING_MS = 10_000;
const ROWS_STEP = 200;

export function Files({ node }: { node: string }) {
  const [path, setPath] = useState("/");
  const [rows, setRows] = useState(ROWS_STEP);
  const url = (route: string, of: string) => api(segments("nodes", node, route), { path: of });
  const { data, error } = usePolled(url("files", path), () => get<Listing>(url("files", path)), LISTING_MS);
  const folders = path.split("/").filter(Boolean);
  const below = (name: string) => `/${[...folders, name].join("/")}`;
  const entries = data?.entries ?? [];

  function enter(folder: string) {
    setPath(folder);
    setRows(ROWS_STEP);
  }

  function name({ name, type, target }: FileEntry) {
    const download = (text: string) => (
      <a href={url("file", below(name))} download={name}>
        {text}
      </a>
    );
    const open = (text: string) => (
      <button class="plain" onClick={() => enter(below(name))}>
        {text}
      </button>
    );
    if (type === "link")
      return (
        <>
          {download(name)} <span class="dim">→ {target}</span> {open("Open as a directory")}
        </>
      );
    return type === "directory" ? open(`${name}/`) : type === "file" ? download(name) : name;
  }

  return (
    <>
      <nav class="row" aria-label="Folders">
        {["/", ...folders].map((folder, depth) => (
          <button onClick={() => enter(`/${folders.slice(0, depth).join("/")}`)}>{folder}</button>
        ))}
      </nav>
      {error && <Note state="bad">{error}</Note>}
      <div class="window files" tabIndex={0} role="group" aria-label={`Files in ${path}`}>
        <table>
          <thead>
            <tr>
              <th>Name</th>
              <th>Size</th>
              <th class="wide">Mode</th>
              <th class="wide">Changed</th>
            </tr>
          </thead>
          <tbody>
            {entries.slice(0, rows).map((entry) => (
              <tr key={entry.name}>
                <td>{name(entry)}</td>
                <td>{entry.type === "file" && bytes(entry.size)}</td>
                <td class="wide">{entry.mode}</td>
                <td class="wide">{clock(Date.parse(entry.modified))}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {entries.length > rows && (
        <button onClick={() => setRows(rows * 2)}>Show more of the {number(entries.length)} entries</button>
      )}
      {data?.entries.length === 0 && <p>This directory is empty.</p>}
      {data?.truncated && (
        <p>The directory has more than these {number(entries.length)} entries. A terminal shows them all.</p>
      )}
    </>
  );
}
