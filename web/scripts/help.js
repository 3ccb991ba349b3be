// Renders the manual and the reference as plain pages, which need no script and no session.
import MarkdownIt from "markdown-it";
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

/** The folders of docs/ that the first page lists. */
const LISTED = { manual: "Manual", reference: "Reference" };
/** The listed pages link to files of these folders too. */
const FOLDERS = [...Object.keys(LISTED), "internals", "images"];
/** The chapters of the manual, in the order in which one reads them. */
const CHAPTERS = [
  "install",
  "os",
  "laptops",
  "office",
  "add-machines",
  "run-vms",
  "images",
  "apps",
  "recipes",
  "reach-vms",
  "web",
  "https",
  "move-vms",
  "copies",
  "backups",
  "encryption",
  "sealed",
  "monitoring",
  "upgrade",
  "troubleshooting",
  "lost",
  "limits",
].map((name) => `manual/${name}.html`);
const SERVED = /\.(md|png|yaml)$/;

const markdown = new MarkdownIt();
const escape = markdown.utils.escapeHtml;

/** @typedef {ReturnType<typeof markdown.parse>} Tokens */

/** @param {string} path */
const servedName = (path) => path.replace(/\.md(?=#|$)/, ".html");

/** @param {Tokens[number] | undefined} inline */
const textOf = (inline) => (inline?.children ?? []).map(({ content }) => content).join("");

/** Gives headings the anchors that GitHub gives them, so that one link serves both. @param {Tokens} tokens */
function addAnchors(tokens) {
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

/**
 * A link to a file that is not served, such as a source file, leaves only its text.
 * @param {Tokens} words @param {string} folder @param {string[]} files
 */
function mendLinks(words, folder, files) {
  let dead = false;
  for (const word of words) {
    if (word.type === "link_close") word.hidden = dead;
    if (word.type !== "link_open") continue;
    const target = word.attrGet("href") ?? "";
    const local = !/^(#|\w+:)/.test(target);
    word.hidden = dead = local && !files.includes(posix.join(folder, target.replace(/#.*/, "")));
    if (local) word.attrSet("href", servedName(target));
  }
}

/** What scrolls sideways on a phone must be within reach of the keyboard. @param {Tokens} tokens */
function mendBlocks(tokens) {
  for (const token of tokens) {
    if (["table_open", "code_block", "fence"].includes(token.type)) token.attrSet("tabindex", "0");
    // The content security policy forbids the attribute that aligns a column.
    if (token.attrGet("style") !== null) token.attrs = null;
  }
}

/** @param {string} title @param {string} body @param {string} style */
const page = (title, body, style) => `<!doctype html>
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

/** @param {{ name: string, title: string }[]} pages */
function contents(pages) {
  const lists = Object.entries(LISTED).map(([folder, heading]) => {
    const links = pages
      .filter(({ name }) => name.startsWith(`${folder}/`))
      .sort((a, b) => CHAPTERS.indexOf(a.name) - CHAPTERS.indexOf(b.name) || a.title.localeCompare(b.title, "en"))
      .map(({ name, title }) => `<li><a href="${name}">${escape(title)}</a></li>\n`);
    return `<h2>${heading}</h2>\n<ul class="contents">\n${links.join("")}</ul>\n`;
  });
  return `<h1>Help</h1>\n${lists.join("")}`;
}

/**
 * The files below /help, by their names there.
 * @param {string} docs the folder docs/
 * @param {string} style the address of the style sheet
 * @returns {Map<string, string | Uint8Array>}
 */
export function helpFiles(docs, style) {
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
      mendBlocks(tokens);
      for (const { children } of tokens) mendLinks(children ?? [], posix.dirname(file), files);
      const body = markdown.renderer.render(tokens, markdown.options, {});
      return { name: servedName(file), title: textOf(tokens[1]), body };
    });
  /** @type {Map<string, string | Uint8Array>} */
  const served = new Map([["index.html", page("Help", contents(pages), style)]]);
  for (const { name, title, body } of pages) served.set(name, page(title, body, style));
  for (const file of files.filter((name) => !name.endsWith(".md"))) served.set(file, readFileSync(join(docs, file)));
  return served;
}
