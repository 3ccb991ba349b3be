// Everything but the first pages, Home and Mine. It is one chunk, which compresses better than many, and cannot be loaded in part.
import { Graph } from "../ui/index.ts";

export { OtherScreen } from "./screens.tsx";
export { StepDialog } from "./StepDialog.tsx";

// The graphs have a chunk of their own, which would also be gone after an upgrade.
Graph.prefetch();
