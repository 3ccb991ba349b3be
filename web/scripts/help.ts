// Renders the manual and the reference as plain pages, which need no script and no session.
import MarkdownIt, { type Token } from "markdown-it";
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

/** The sections of docs/README.md that the first page lists. */
const LISTED = ["The manual", "Optional guides", "Reference"];
/** The folders of docs/ that are served. The listed pages link to internals and images too. */
const FOLDERS = ["manual", "reference", "internals", "images"];
const SERVED = /\.(md|png|yaml)$/;

const markdown = new MarkdownIt();
const escape = markdown.utils.escapeHtml;

interface Page {
  name: string;
  title: string;
  body: string;
}

const servedName = (path: string) => path.replace(/\.md(?=#|$)/, ".html");

const textOf = (inline: Token | undefined) => (inline?.children ?? []).map(({ content }) => content).join("");

/** Adds the same anchors to headings as GitHub does, so that a link works in both. */
function addAnchors(tokens: Token[]): void {
  const taken = new Set();
  for (const [at, token] of tokens.entries()) {
    if (token.type !== "heading_open") continue;
    const stem = textOf(tokens[at + 1])
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = stem;
    for (let number = 1; taken.has(anchor); number++) anchor = `${stem}-${number}`;
    taken.add(anchor);
    token.attrSet("id", anchor);
  }
}

/** A link to a file that is not served, such as a source file, becomes plain text. */
function adaptLinks(words: Token[], folder: string, files: string[]): void {
  let dead = false;
  for (const word of words) {
    if (word.type === "link_close") word.hidden = dead;
    if (word.type !== "link_open") continue;
    const target = String(word.attrGet("href"));
    const local = !/^(#|\w+:)/.test(target);
    word.hidden = dead = local && !files.includes(posix.join(folder, target.replace(/#.*/, "")));
    if (local) word.attrSet("href", servedName(target));
  }
}

/** Makes blocks that can scroll sideways reachable with the keyboard. */
function adaptBlocks(tokens: Token[]): void {
  for (const token of tokens) {
    if (["table_open", "code_block", "fence"].includes(token.type)) token.attrSet("tabindex", "0");
    // The content security policy forbids the attribute that aligns a column.
    if (token.attrGet("style") !== null) token.attrs = null;
  }
}

const page = (title: string, body: string, style: string) => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escape(title)} · PPN</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="${style}">
</head>
<body>
<nav aria-label="Help"><a href="/">Back to the pool</a><a href="/help/index.html">Contents</a></nav>
<main>
${body}</main>
</body>
</html>
`;

/** Lists the pages that each of the LISTED sections links to. */
function contents(pages: Page[], readme: string): string {
  const sections = readme.split(/^## /m);
  const lists = LISTED.map((heading) => {
    const section = sections.find((text) => text.startsWith(`${heading}\n`));
    if (!section) throw new Error(`docs/README.md: the section "${heading}" does not exist`);

    const names = new Set([...section.matchAll(/\]\((.+?)\)/g)].map(([, path = ""]) => servedName(path)));
    const links = [...names]
      .flatMap((wanted) => pages.filter(({ name }) => name === wanted))
      .map(({ name, title }) => `<li><a href="${name}">${escape(title)}</a></li>\n`);
    return `<h2>${heading}</h2>\n<ul class="contents">\n${links.join("")}</ul>\n`;
  });
  return `<h1>Help</h1>\n${lists.join("")}`;
}

/**
 * The files below /help, by their names there.
 * @param docs the folder docs/
 * @param style the address of the style sheet
 */
export function helpFiles(docs: string, style: string): Map<string, string | Uint8Array> {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(join(docs, folder))
      .filter((name) => SERVED.test(name))
      .sort()
      .map((name) => `${folder}/${name}`),
  );
  const pages = files
    .filter((file) => file.endsWith(".md"))
    .map((file) => {
      const tokens = markdown.parse(readFileSync(join(docs, file), "utf8"), {});
      addAnchors(tokens);
      adaptBlocks(tokens);
      for (const { children } of tokens) adaptLinks(children ?? [], posix.dirname(file), files);
      const body = markdown.renderer.render(tokens, markdown.options, {});
      return { name: servedName(file), title: textOf(tokens[1]), body };
    });
  const served = new Map<string, string | Uint8Array>([
    ["index.html", page("Help", contents(pages, readFileSync(join(docs, "README.md"), "utf8")), style)],
  ]);
  for (const { name, title, body } of pages) served.set(name, page(title, body, style));
  for (const file of files.filter((name) => !name.endsWith(".md"))) served.set(file, readFileSync(join(docs, file)));
  return served;
}
