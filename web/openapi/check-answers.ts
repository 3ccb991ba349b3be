// check-answers.ts FOLDER...: validates the samples that src/api/api_record.c has saved. See tools/check-answers.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OPERATIONS, violations } from "./spec.ts";

const SAMPLE = /^(\S+ \S+) (\d+) ([^;\n]+)[^\n]*\n(.*)\nend\n$/s;

// Samples with the same name have the same shape.
const files = new Map(process.argv.slice(2).flatMap((folder) => readdirSync(folder).map((name) => [name, join(folder, name)] as const)));
const faults = new Map<string, string>();
const succeeded = new Set<string>();

for (const file of files.values()) {
  const [, route, status, type = "", body = ""] = SAMPLE.exec(readFileSync(file, "utf8")) ?? [];
  if (route === undefined) continue; // its daemon was killed while writing it

  if (Number(status) < 300) succeeded.add(route);
  for (const fault of violations(route, Number(status), type, body)) faults.set(`${route}: ${fault}`, file);
}

const unseen = [...OPERATIONS.keys()].filter((route) => !succeeded.has(route));
console.log(`No successful answer from: ${unseen.join(", ")}\n`);
for (const [fault, file] of [...faults].sort()) console.log(`${fault}\n    see ${file}`);
console.log(
  `${files.size} distinct answers; ${succeeded.size} of ${OPERATIONS.size} operations succeeded; ${faults.size} violations of openapi.yaml.`,
);
process.exitCode = faults.size > 0 || succeeded.size === 0 ? 1 : 0;
