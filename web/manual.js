// Turns docs/ into plain pages for the gateway's site. They need no login and no daemon but the gateway.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import MarkdownIt from "markdown-it";

const CONTENTS = "docs/README.md";
const markdown = new MarkdownIt();
const { escapeHtml } = markdown.utils;

/** Returns a file's name in the site, which is flat, and in which a dash means that browsers may keep the file for ever. */
const servedName = (path) =>
  `manual.${path === CONTENTS ? "md" : path.replace(/^docs\//, "")}`
    .replace(/\.md$/, ".html")
    .replaceAll("/", ".")
    .replaceAll("-", "_");

const filesBelow = (root, directory) =>
  readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesBelow(root, join(directory, entry.name)) : [join(directory, entry.name)],
  );

const textOf = ({ type, children, content }) =>
  type === "softbreak" ? " " : (children?.map(textOf).join("") ?? content);

/** Points links and pictures at the served files. A link to a file that is not served, such as source code, becomes text. */
function relink(tokens, page, served) {
  tokens.forEach((token, at) => {
    const attribute = { link_open: "href", image: "src" }[token.type];
    const [, path, anchor] = /^([^:#]+)(#.*|)$/.exec((attribute && token.attrGet(attribute)) ?? "") ?? [];
    if (!path) return;
    const target = join(dirname(page), path);
    if (served.includes(target)) token.attrSet(attribute, servedName(target) + anchor);
    else if (token.type === "link_open") {
      token.tag = tokens.slice(at).find(({ type }) => type === "link_close").tag = "span";
      token.attrs = [["title", target]];
    }
  });
}

/** Gives each heading the anchor that GitHub would give it, and returns the text below each. */
function sectionsOf(tokens) {
  const sections = [];
  const uses = new Map();
  tokens.forEach((token, at) => {
    if (token.type === "heading_open") {
      const heading = textOf(tokens[at + 1]);
      const name = heading
        .toLowerCase()
        .replace(/[^\w -]/g, "")
        .replaceAll(" ", "-");
      const earlier = uses.get(name) ?? 0;
      uses.set(name, earlier + 1);
      token.attrSet("id", earlier ? `${name}-${earlier}` : name);
      sections.push({ tag: token.tag, anchor: token.attrGet("id"), heading, parts: [] });
    } else if (token.content && tokens[at - 1]?.type !== "heading_open") sections.at(-1)?.parts.push(textOf(token));
  });
  return sections;
}

function parse(root, page, served) {
  const tokens = markdown.parse(readFileSync(join(root, page), "utf8").replace(/^<!--.*-->$/gm, ""), {});
  for (const token of tokens) {
    relink(token.children ?? [], page, served);
    // The content policy forbids the inline styles that align columns. What scrolls must be reachable by keys.
    if (token.attrGet("style")) token.attrs = [["class", token.attrGet("style").replace("text-align:", "")]];
    if (["table_open", "fence"].includes(token.type)) token.attrSet("tabindex", "0");
  }
  const sections = sectionsOf(tokens);
  const html = markdown.renderer.render(tokens, markdown.options, {});
  return { name: servedName(page), title: sections[0]?.heading ?? page, sections, html };
}

function frame({ title, sections, html }, version, { icon, style, script }) {
  const headings = sections
    .filter(({ tag }) => tag === "h2")
    .map(({ anchor, heading }) => `<a href="#${anchor}">${escapeHtml(heading)}</a>`);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)} · Paddock ${version}</title>
<link rel="icon" href="${icon}">
<link rel="stylesheet" href="${style}">
<script type="module" src="${script}"></script>
<header class="side">
<a class="brand row" href="./"><b>Paddock</b><span class="dim">${version}</span></a>
<nav class="links" aria-label="Manual"><a href="${servedName(CONTENTS)}">All pages of the manual</a>
<div class="wide">${headings.length > 0 ? "<p>On this page</p>" : ""}${headings.join("")}</div></nav>
</header>
<main><div role="search"></div><article>${html}</article></main>
</html>
`;
}

/** Returns the pages, their pictures and the text for the search, by name. `assets` names the icon, style and script. */
export function manualFiles(root, assets) {
  const version = readFileSync(join(root, "VERSION"), "utf8").trim();
  const served = ["README.md", "CHANGELOG.md", "SECURITY.md", ...filesBelow(root, "docs").sort()].filter((path) =>
    /\.(md|svg|png)$/.test(path),
  );
  const pages = served.filter((path) => path.endsWith(".md")).map((path) => parse(root, path, served));
  const passages = pages
    .filter(({ name }) => name !== servedName(CONTENTS))
    .flatMap(({ name, title, sections }) =>
      sections.map(({ anchor, heading, parts }) => ({
        id: `${name}#${anchor}`,
        title,
        heading,
        text: parts.join(" "),
      })),
    );
  return new Map([
    ...served.filter((path) => !path.endsWith(".md")).map((path) => [servedName(path), readFileSync(join(root, path))]),
    ...pages.map((page) => [page.name, frame(page, version, assets)]),
    ["manual.txt", JSON.stringify(passages)],
  ]);
}
