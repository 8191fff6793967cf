/** The files of a task's sandbox: folders to walk through, and the start of a file as text. */
import { byName, number, size } from "../ui/format";
import { get, Refusal } from "../ui/http";
import { usePolled } from "../ui/live";
import { Age, Loading, Note, Pane } from "../ui/parts";
import { link, route } from "../ui/route";
import { type Column, Table } from "../ui/Table";
import type { SandboxFile } from "./wire";

const SHOWN_BYTES = 65_536; // the most that an agent gives at once
const READ_EVERY_MS = 3000;

interface Place {
  agent: string;
  sandbox: string;
}

const isFolder = ({ mode }: SandboxFile) => mode.startsWith("d");
const nameOf = ({ path }: SandboxFile) => path.slice(path.lastIndexOf("/") + 1);
const bytes = (count: number) => (count < 2 ** 20 ? `${number(count)} B` : size(count / 2 ** 20));

/** Links to this page with a folder or a file open. `parts` is its path within the sandbox. */
const hrefOf = (kind: "folder" | "file", parts: string[]) =>
  `${link(...route.value.path)}?view=files&${kind}=${encodeURIComponent(parts.join("/"))}`;

const urlOf = ({ agent, sandbox }: Place, verb: string, parts: string[]) =>
  `${agent}/files/${verb}?path=${encodeURIComponent([sandbox, ...parts].join("/"))}`;

function useRead<T>(url: string) {
  const explain = (error: unknown) => {
    if (error instanceof Refusal && error.status === 404)
      throw new Error("There is no such file. The task may not have started, or its sandbox may be gone.");
    throw error;
  };
  return usePolled(url, () => get<T>(url).catch(explain), READ_EVERY_MS);
}

function Folder({ place, parts }: { place: Place; parts: string[] }) {
  const { data, error } = useRead<SandboxFile[]>(urlOf(place, "browse", parts));
  const columns: Column<SandboxFile>[] = [
    {
      title: "Name",
      value: nameOf,
      cell: (file) => (
        <a href={hrefOf(isFolder(file) ? "folder" : "file", [...parts, nameOf(file)])}>
          {nameOf(file)}
          {isFolder(file) && "/"}
        </a>
      ),
    },
    { title: "Size", value: (file) => file.size, cell: (file) => !isFolder(file) && bytes(file.size) },
    { title: "Mode", wide: true, value: (file) => file.mode, cell: (file) => <code>{file.mode}</code> },
    { title: "Age", wide: true, value: (file) => -file.mtime, cell: (file) => <Age ms={file.mtime * 1000} /> },
  ];
  if (!data) return error ? <Note state="off">{error}</Note> : <Loading />;
  const rows = [...data].sort((a, b) => Number(isFolder(b)) - Number(isFolder(a)) || byName(a.path, b.path));
  return <Table title="Files" rows={rows} rowKey={nameOf} columns={columns} empty="This directory is empty." />;
}

function Contents({ place, parts }: { place: Place; parts: string[] }) {
  const { data, error } = useRead<{ data: string }>(`${urlOf(place, "read", parts)}&offset=0&length=${SHOWN_BYTES}`);
  const name = parts.at(-1) ?? "";
  const isBinary = data?.data.includes("\0");
  const download = (
    <a href={urlOf(place, "download", parts)} download={name}>
      Download
    </a>
  );
  return (
    <Pane flush title={name} aside={download}>
      <p class="tools dim">{error ?? (isBinary ? "This file is not text." : "Its first 64 KiB are shown.")}</p>
      {data && !isBinary && (
        <div class="window output" role="region" aria-label={`Contents of ${name}`} tabIndex={0}>
          {data.data}
        </div>
      )}
    </Pane>
  );
}

export function Files(place: Place) {
  const file = route.value.query.get("file");
  const parts = (file ?? route.value.query.get("folder") ?? "").split("/").filter(Boolean);
  const folders = file ? parts.slice(0, -1) : parts;
  return (
    <>
      <nav class="row" aria-label="Folders">
        <a href={hrefOf("folder", [])}>Sandbox</a>
        {folders.map((name, at) => (
          <>
            / <a href={hrefOf("folder", parts.slice(0, at + 1))}>{name}</a>
          </>
        ))}
      </nav>
      {file ? <Contents place={place} parts={parts} /> : <Folder key={parts.join("/")} place={place} parts={parts} />}
    </>
  );
}
