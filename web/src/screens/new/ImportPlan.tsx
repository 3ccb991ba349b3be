import { type ApiError, toError, upload } from "../../api/client.ts";
import { MIB } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";
import { useLoad } from "../../store/hooks.ts";
import { Badge, ErrorNote, Loading, Note } from "../../ui/index.ts";
import { firstPart } from "./bundle.ts";
import { type ImportForm, MEMORY_MIN_MIB, memoryMib, networkOf } from "./importForm.ts";
import { Placement } from "./Placement.tsx";

interface Item {
  subject: string;
  label: string;
  fate: "kept" | "changed" | "added" | "left_out";
  text: string;
  warning?: string;
  number?: number;
  file?: string;
  size_bytes?: number;
}

/** What `ppn import --dry-run --json` prints in "plan". */
interface Plan {
  vcpus: number;
  memory_bytes: number;
  firmware: string;
  windows: boolean;
  tpm: boolean;
  lan: boolean;
  mac?: string;
  /** Only a PPN export has this. */
  export_encrypted?: boolean;
  items: Item[];
}

export interface Preview {
  plan?: Plan;
  error?: ApiError;
  /** The form has changed since the plan was requested. */
  pending: boolean;
}

const FATES: Record<Item["fate"], Shown> = {
  kept: { tone: "good", word: "Kept" },
  changed: { tone: "warn", word: "Changed" },
  added: { tone: "quiet", word: "Added" },
  left_out: { tone: "warn", word: "Left out" },
};

/** Asks `ppn import` to plan the import from the first part of the files. `query` contains the form's options. */
export function usePreview(main: File | undefined, dataDisks: File[], query: string): Preview {
  const key = main ? JSON.stringify([main, ...dataDisks].map(({ name, size, lastModified }) => [name, size, lastModified])) : null;

  const load = async (signal: AbortSignal): Promise<{ query: string; plan?: Plan; error?: ApiError }> => {
    if (!main) return { query };
    const url = `/web/imports/preview?preview=true&file=${encodeURIComponent(main.name)}${query}`;
    const send = (part: Blob) => upload<{ result: { plan: Plan } }>(url, part, () => undefined, signal);

    return firstPart(main, dataDisks)
      .then(send)
      .then(
        ({ result }) => ({ query, plan: result.plan }),
        (thrown: unknown) => ({ query, error: toError(thrown) }),
      );
  };

  const { data } = useLoad(key, load, [query]);
  return { plan: data?.plan, error: data?.error, pending: main !== undefined && data?.query !== query };
}

const disksOf = (plan: Plan): Item[] => plan.items.filter(({ subject, fate }) => subject === "disk" && fate !== "left_out");

export const diskFiles = (plan: Plan | undefined): string[] => (plan ? disksOf(plan).flatMap(({ file }) => file ?? []) : []).sort();

/**
 * Builds the placement request. If a disk's size is unknown, the size of the files is used as a lower bound. Without a plan, the
 * request has the CPUs and memory from the form, or else the smallest that a VM can have.
 */
export function importDemand(plan: Plan | undefined, fileBytes: number, form: ImportForm): object {
  const shared = {
    image: "imported",
    thin: form.thin || undefined,
    allow_emulation: form.emulation || undefined,
    allow_rented: form.allowRented || undefined,
    ...networkOf(form),
  };
  if (!plan) {
    const size = { vcpus: Number(form.cpus) || 1, memory_bytes: (memoryMib(form) || MEMORY_MIN_MIB) * MIB };
    return { ...shared, ...size, disk_bytes: Math.max(fileBytes, MIB) };
  }

  // The plan may be older than the form, and must not contradict the form's network settings.
  const mac = networkOf(form).lan ? plan.mac : undefined;
  const { vcpus, memory_bytes, firmware, windows, tpm } = plan;
  const sizes = disksOf(plan).map(({ size_bytes }) => size_bytes ?? 0);
  const total = sizes.includes(0) ? fileBytes : sizes.reduce((sum, size) => sum + size, 0);

  return { ...shared, vcpus, memory_bytes, disk_bytes: Math.max(total, MIB), firmware, windows, tpm, mac };
}

interface Props {
  preview: Preview;
  /** The body for /v1/placement. */
  demand: object;
}

export function ImportPlan({ preview: { plan, error }, demand }: Props) {
  if (error?.code === "unsupported")
    return (
      <>
        <Note>PPN cannot show the plan for this kind of file before the upload, but you can still import it.</Note>
        <Placement body={demand} frozen={false} />
      </>
    );
  if (error) return <ErrorNote error={error} />;
  if (!plan) return <Loading text="Reading the file" />;

  return (
    <section class="stack import-plan" aria-label="Import plan">
      <h3>Import plan</h3>
      <dl>
        {plan.items.map(({ label, fate, text, warning }, index) => (
          <div key={index}>
            <dt>{label}</dt>
            <dd>
              <Badge {...FATES[fate]} />
              <span>{text}</span>
              {warning && <Note tone="warn">{warning}</Note>}
            </dd>
          </div>
        ))}
      </dl>
      <p class="hint">PPN reads the disks after the upload. If it then finds Windows or UEFI, it adapts the virtual hardware.</p>
      <Placement body={demand} frozen={false} />
    </section>
  );
}
