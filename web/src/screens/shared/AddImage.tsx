import { useState } from "preact/hooks";
import { ApiError, command, path, upload } from "../../api/client.ts";
import type { Image } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";
import { useMay } from "../../store/session.ts";
import { Checkbox, Choices, Field, FormDialog, Note, Progress, TextField } from "../../ui/index.ts";
import { useForm, useLifetime } from "./hooks.ts";
import { freeName, nameLike } from "./names.ts";
import { useEncryption } from "./useEncryption.ts";

export type Step = Parameters<typeof Progress>[0];

/** The VM settings that an OVA specifies. */
export interface Ovf {
  vcpus?: number;
  memory_bytes?: number;
  mac?: string;
}

interface Added {
  result?: { ovf?: Ovf };
}

/** Call this before an upload, because a browser reports a refusal only after it has uploaded everything. */
export async function checkUploadSpace(file: File): Promise<void> {
  const { free_bytes: free } = await command<{ free_bytes: number }>("upload-room");
  if (file.size > free)
    throw new ApiError(
      "no_space",
      `The file is ${bytes(file.size)}, but this machine has only ${bytes(free)} of free space. Remove an image, or open the web UI on another machine.`,
    );
}

async function sendFile(url: string, file: File, onStep: (step: Step) => void, signal: AbortSignal): Promise<Added> {
  await checkUploadSpace(file);
  const onSent = (done: number) =>
    onStep(
      done < file.size
        ? { label: "Uploading", done, total: file.size, text: `${bytes(done)} of ${bytes(file.size)}` }
        : { label: "Checking the file" },
    );
  onSent(0);
  return upload(url, file, onSent, signal);
}

function fileNameOf(url: string): string {
  const parts = url.replace(/[?#].*/, "").split("/");
  return parts.at(-1) ?? "";
}

const isIso = (fileName: string): boolean => /\.iso(\.(xz|gz|zst|bz2|zip))?$/i.test(fileName);

/**
 * Images are never encrypted, and a disk may hold a server's data, so a pool that encrypts new VMs stores one only with consent. The
 * consent applies to one `source`, and is also needed if the pool's setting cannot be loaded.
 */
function usePlaintextConsent(source: File | string | undefined, fileName: string) {
  const { data, error } = useEncryption();
  const [accepted, setAccepted] = useState<File | string>();
  const needed = Boolean(source) && !isIso(fileName) && (data ? data.default : Boolean(error));
  const given = accepted === source;

  const check = () => {
    if (needed && !given)
      throw new ApiError("refused", "New VMs are encrypted, but images are not. To continue, select “Store it without encryption”.");
  };

  const box = needed && (
    <Checkbox
      label="Store it without encryption"
      hint="Anyone who steals a machine can read an image, even if its VMs are encrypted. To store a server’s disk encrypted, choose New VM, then “Import a server”, on an owner device."
      checked={given}
      onChange={(checked) => setAccepted(checked ? source : undefined)}
    />
  );

  return { pending: !data && !error, check, box };
}

/** It is hidden rather than removed, so that it keeps its file. */
function FileField({ hidden, onChange }: { hidden: boolean; onChange: (file?: File) => void }) {
  return (
    <div hidden={hidden}>
      <Field
        label="File"
        hint="An installer (ISO) or a disk image (qcow2, raw, VMDK, VHD, VHDX, VDI or OVA). Compressed files are supported."
      >
        {(ids) => <input {...ids} type="file" required={!hidden} onChange={(event) => onChange(event.currentTarget.files?.[0])} />}
      </Field>
    </div>
  );
}

interface Props {
  images: readonly Image[];
  onAdded: (name: string, ovf?: Ovf) => void;
  onClose: () => void;
}

export function AddImage({ images, onAdded, onClose }: Props) {
  const { form, set, bind } = useForm({ from: "file", url: "", sha256: "", name: "" });
  const [file, setFile] = useState<File>();
  const [step, setStep] = useState<Step>();
  const signal = useLifetime();
  const { own } = useMay();
  const source = form.from === "file" ? (file?.name ?? "") : fileNameOf(form.url);
  const suggested = source && freeName(nameLike(source, "image"), images);
  const name = form.name.trim() || suggested || "image";
  const consent = usePlaintextConsent(form.from === "file" ? file : form.url, source);
  const add = async () => {
    if (!/^[a-z0-9][a-z0-9.-]*$/.test(name))
      throw new ApiError("invalid", `Use only lowercase letters, digits, dots and hyphens in the name. Try ${nameLike(name, "image")}.`);
    consent.check();
    let result: Added["result"];
    try {
      if (form.from === "file" && file) ({ result } = await sendFile(path`/web/uploads/${name}?file=${file.name}`, file, setStep, signal));
      else
        result = await command<Added["result"]>(
          "image-download",
          { url: form.url.trim(), name, sha256: form.sha256.trim() },
          (label, done) => setStep({ label, done, total: done === undefined ? 0 : 100 }),
          signal,
        );
    } catch (thrown) {
      throw signal.aborted ? new ApiError("cancelled", `The transfer of ${source} was cancelled.`) : thrown;
    } finally {
      setStep(undefined);
    }
    onAdded(name, result?.ovf);
  };
  return (
    <FormDialog
      title="Add a disk or an ISO"
      action={form.from === "file" ? "Upload" : "Download"}
      disabled={consent.pending}
      onSubmit={add}
      onClose={onClose}
    >
      {own && (
        <Choices
          label="From"
          value={form.from}
          onChange={set("from")}
          options={[
            { value: "file", title: "This computer" },
            { value: "url", title: "A web address" },
          ]}
        />
      )}
      <FileField hidden={form.from !== "file"} onChange={setFile} />
      {form.from === "url" && <TextField label="Address" type="url" required placeholder="https://" {...bind("url")} />}
      {form.from === "url" && (
        <TextField label="SHA-256" hint="Optional. The download is verified against this checksum." {...bind("sha256")} />
      )}
      <TextField label="Name in the pool" placeholder={suggested} {...bind("name")} />
      {images.some((image) => image.name === name) && (
        <Note tone="warn">An image with this name already exists. New VMs will use the new image, and existing VMs are not affected.</Note>
      )}
      {consent.box}
      {step && (
        <>
          <Progress {...step} />
          <p class="hint">Closing this dialog cancels the transfer.</p>
        </>
      )}
    </FormDialog>
  );
}
