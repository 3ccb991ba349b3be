// Builds the web UI and its help pages into the given folder, replacing any earlier build there.
import { build } from "esbuild";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { helpFiles } from "./help.ts";

const root = dirname(import.meta.dirname);
const HASHED = /-[A-Z0-9]{8}\.(js|css|woff2)(\.gz)?$/;

/** Returns the licences of the packages in the bundle. */
function licenses(inputs: string[]): string {
  const names = new Set(inputs.flatMap((path) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? []));
  const parts = [...names].sort().map((name) => {
    const folder = join(root, "node_modules", name);
    const version = /"version":\s*"([^"]+)"/.exec(readFileSync(join(folder, "package.json"), "utf8"))?.[1] ?? "";
    const files = ["", "docs", "vendor/pako"]
      .map((sub) => join(folder, sub))
      .filter((sub) => existsSync(sub))
      .flatMap((sub) =>
        readdirSync(sub)
          .filter((file) => /^licen[cs]e/i.test(file))
          .sort()
          .map((file) => join(sub, file)),
      );
    if (files.length === 0) throw new Error(`${name} has no licence file`);
    const texts = files.map((file) => readFileSync(file, "utf8").trim());
    return [`==== ${name} ${version} (its source is the npm package of this name) ====`, ...texts].join("\n\n");
  });
  return `PPN's web UI includes the following third-party software.\n\n${parts.join("\n\n\n")}\n`;
}

const [target, docs = join(root, "../docs")] = process.argv.slice(2);
if (target === undefined) {
  console.error("usage: npm run build -- OUTDIR [DOCS]");
  process.exit(2);
}
// npm runs scripts in the package's folder. INIT_CWD is the folder in which npm was started.
const out = resolve(process.env.INIT_CWD ?? ".", target);
const assets = join(out, "assets");

const { metafile, outputFiles } = await build({
  absWorkingDir: root,
  entryPoints: ["src/main.tsx", "src/help/help.css"],
  outdir: assets,
  entryNames: "[name]-[hash]",
  chunkNames: "[name]-[hash]",
  assetNames: "[name]-[hash]",
  loader: { ".woff2": "file" },
  bundle: true,
  splitting: true,
  format: "esm",
  target: "es2022",
  minify: true,
  legalComments: "none",
  metafile: true,
  write: false,
});

const outputOf = (entry: string) => Object.entries(metafile.outputs).find(([, output]) => output.entryPoint === entry);
const main = outputOf("src/main.tsx");
const style = main?.[1].cssBundle;
const helpStyle = outputOf("src/help/help.css")?.[0];
if (!main || !style || !helpStyle) throw new Error("esbuild made no script or no style sheet");

function write(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  if (!/\.(woff2|png)$/.test(path)) writeFileSync(`${path}.gz`, gzipSync(content, { level: 9 }));
}

mkdirSync(assets, { recursive: true });
for (const file of readdirSync(assets).filter((name) => HASHED.test(name))) rmSync(join(assets, file));
for (const file of outputFiles) {
  // The main style sheet has the rules of the lazy chunks too.
  const linked = [style, helpStyle].some((sheet) => basename(sheet) === basename(file.path));
  if (linked || !file.path.endsWith(".css")) write(file.path, file.contents);
}
rmSync(join(out, "help"), { recursive: true, force: true });
for (const [name, content] of helpFiles(docs, `/assets/${basename(helpStyle)}`)) write(join(out, "help", name), content);
const page = readFileSync(join(root, "src/index.html"), "utf8");
write(join(out, "index.html"), page.replace("main.js", basename(main[0])).replace("main.css", basename(style)));
write(join(out, "icon.svg"), readFileSync(join(root, "src/icon.svg")));
write(join(out, "licenses.txt"), licenses(Object.keys(metafile.inputs)));
