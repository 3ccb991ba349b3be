// Runs TypeScript on a Node.js that cannot read it.
//   run.js FILE [ARGUMENT...]   one program
//   run.js --test               all of test/*.test.ts
import { build } from "esbuild";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const [first, ...rest] = process.argv.slice(2);
if (first === undefined) {
  console.error("usage: node scripts/run.js FILE [ARGUMENT...] | --test");
  process.exit(2);
}
const sources =
  first === "--test"
    ? readdirSync(join(root, "test"))
        .filter((name) => name.endsWith(".test.ts"))
        .map((name) => join(root, "test", name))
    : [resolve(first)];

// Below node_modules, so that the bundle finds the packages.
const cache = join(root, "node_modules/.cache");
mkdirSync(cache, { recursive: true });
const folder = mkdtempSync(join(cache, "run-"));
try {
  const outfile = join(folder, "program.mjs");
  await build({
    stdin: { contents: sources.map((path) => `import ${JSON.stringify(path)};`).join("\n"), resolveDir: root },
    outfile,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    sourcemap: "inline",
    // Browsers have this global. Node.js 18, which Debian 12 has, gives it only to its prompt.
    banner: { js: 'globalThis.crypto ??= (await import("node:crypto")).webcrypto;' },
  });
  const { status } = spawnSync(process.execPath, ["--enable-source-maps", outfile, ...rest], { stdio: "inherit" });
  process.exitCode = status ?? 1;
} finally {
  rmSync(folder, { recursive: true });
}
