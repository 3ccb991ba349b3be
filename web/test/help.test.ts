import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { helpFiles } from "../scripts/help.ts";

const files = helpFiles("../docs", "/assets/help.css");
const pages = [...files].flatMap(([name, html]) => (typeof html === "string" ? [{ name, html }] : []));
const page = (name: string) => String(files.get(name));

test("the contents lead to each page of the manual and the reference", () => {
  const wanted = ["manual", "reference"].flatMap((folder) =>
    readdirSync(`../docs/${folder}`)
      .filter((name) => name.endsWith(".md"))
      .map((name) => `${folder}/${name}`),
  );
  assert.ok(wanted.length > 30);
  assert.deepEqual(
    wanted.filter((name) => !page("index.html").includes(`"${name.replace(".md", ".html")}"`)),
    [],
  );
});

test("the contents have the chapters in the order of the README", () => {
  const names = (text: string, link: RegExp) => [...text.matchAll(link)].map(([, name]) => name);
  assert.deepEqual(
    names(page("index.html"), /"manual\/(.+?)\.html"/g),
    names(readFileSync("../docs/README.md", "utf8"), /^\| \[.+?\]\(manual\/(.+?)\.md\)/gm),
  );
});

test("the contents list the manual's twelve pages apart from the optional guides", () => {
  const [, manual = "", guides = ""] = page("index.html").split("<h2>");
  assert.match(manual, /^The manual</);
  assert.equal(manual.match(/<li>/g)?.length, 12);
  assert.match(guides, /^Optional guides</);
});

test("each link of the help leads to a file that is served, and to an anchor that is there", () => {
  const links = pages.flatMap(({ name, html }) =>
    [...html.matchAll(/<(?:a href|img src)="([^"]+)"/g)].map(([, to = ""]) => new URL(to, `http://pool.ppn/help/${name}`)),
  );
  const local = links.filter(({ host, pathname }) => host === "pool.ppn" && pathname !== "/");
  const broken = local.filter(({ pathname, hash }) => {
    const name = pathname.slice("/help/".length);
    return !files.has(name) || (hash !== "" && !page(name).includes(` id="${hash.slice(1)}"`));
  });
  assert.ok(local.filter(({ hash }) => hash !== "").length > 100, "the links were not found");
  assert.deepEqual(broken.map(String), []);
});

test("each address that the navigation links to exists", () => {
  const linked = readFileSync("src/frame/App.tsx", "utf8").match(/(manual|reference)\/[\w.#-]+/g) ?? [];
  assert.ok(linked.length > 3);
  const missing = linked.filter((address) => {
    const [path = "", anchor] = address.split("#");
    const name = path.replace(/(\.\w+)?$/, ".html");
    return !files.has(name) || (anchor !== undefined && !page(name).includes(` id="${anchor}"`));
  });
  assert.deepEqual(missing, []);
});

test("the help has nothing that the content security policy forbids", () => {
  const forbidden = /<(script|style)|<[^>]* style=|<img src="\w+:/;
  assert.deepEqual(
    pages.filter(({ html }) => forbidden.test(html)).map(({ name }) => name),
    [],
  );
});
