// Generates the API's types from openapi.yaml. `npm run check` and `npm run lint` run this first, so the types are never
// out of date. The build does not need them, because esbuild ignores types.
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import openapiTS, { astToString } from "openapi-typescript";

const spec = new URL("../../docs/reference/openapi.yaml", import.meta.url);
const folder = new URL("../node_modules/.cache/", import.meta.url);
const types = astToString(await openapiTS(spec, { rootTypes: true, rootTypesNoSchemaPrefix: true }));

// The file is replaced atomically, because another check may be reading it.
const draft = new URL(`openapi.${process.pid}`, folder);
mkdirSync(folder, { recursive: true });
writeFileSync(draft, types);
renameSync(draft, new URL("openapi.d.ts", folder));
