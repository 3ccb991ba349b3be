import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError, approveUpload, path } from "../../api/client.ts";
import { useCell } from "../../lib/cell.ts";
import { bytes, count, list } from "../../lib/format.ts";
import { go } from "../../lib/route.ts";
import { hasKvm } from "../../lib/states.ts";
import {
  checkImportLimit,
  type ImportJob,
  imports,
  isActive,
  removeImport,
  resultOf,
  retryImport,
  startImport,
} from "../../store/imports.ts";
import { usePool } from "../../store/live.ts";
import { useSession } from "../../store/session.ts";
import { Button, Checkbox, Field, FormDialog, Note, Progress, Select, TextField, toast } from "../../ui/index.ts";
import { checkUploadSpace, type Ovf } from "../shared/AddImage.tsx";
import { AllowRented } from "../shared/AllowRented.tsx";
import { BlockInternet } from "../shared/FirewallFields.tsx";
import { useForm, useLifetime } from "../shared/hooks.ts";
import { LanFields } from "../shared/LanFields.tsx";
import { checkedName, freeName, nameLike } from "../shared/names.ts";
import { Opens } from "../shared/Opens.tsx";
import { ThinDisk } from "../shared/ThinDisk.tsx";
import { useEncryption } from "../shared/useEncryption.ts";
import { tar, withOvf } from "./bundle.ts";
import { askPlacement, checkPlacement } from "./create.ts";
import { DEFAULT_IMPORT_FORM, fileNameOf, formOf, hasOvf, type ImportForm, isExport, optionsOf, stepOf } from "./importForm.ts";
import { diskFiles, importDemand, ImportPlan, type Preview, usePreview } from "./ImportPlan.tsx";

type Fields = ReturnType<typeof useForm<ImportForm>>;

/** Returns the one file to upload. Mistakes are caught here, because the upload can take hours. */
function combined(main: File, files: File[], dataDisks: File[], device: boolean): File {
  const entries = [...files, ...dataDisks].map((file) => ({ name: file.name, data: file }));
  const isOvf = /\.ovf$/i.test(main.name);

  if (device && isExport(main.name))
    throw new ApiError("invalid", "A PPN export can be imported only on a machine of the pool. From here, restore a backup of that VM.");
  if (isOvf && files.length === 1) throw new ApiError("invalid", "Select the OVF file together with all other files of the export.");
  if (!isOvf && files.length > 1) throw new ApiError("invalid", "Select only the system disk, and add the others under “Data disks”.");

  return entries.length === 1 ? main : new File([tar(isOvf ? entries : withOvf(entries))], main.name);
}

/** An older ppn-web ignores options that it does not know, so the VM would start without them. Its daemon refuses them instead. */
const checkSupported = (form: ImportForm) => askPlacement(importDemand(undefined, 0, form));

function FilesField({
  required,
  onChange,
  ...text
}: {
  label: string;
  hint: string;
  required?: boolean;
  onChange: (files: File[]) => void;
}) {
  return (
    <Field {...text}>
      {(ids) => (
        <input
          {...ids}
          type="file"
          multiple
          required={required}
          onChange={(event) => onChange(Array.from(event.currentTarget.files ?? []))}
        />
      )}
    </Field>
  );
}

function SystemDisk({ files, ...choice }: { files: string[]; value: string; onChange: (file: string) => void }) {
  const options = files.map((file) => [file, file] as const);
  if (files.length < 2) return null;

  return <Select label="System disk" hint="The other disks become data disks." options={[["", "Automatic"], ...options]} {...choice} />;
}

function Settings({ fields: { form, set, bind }, isOva, offersNoEncrypt }: { fields: Fields; isOva: boolean; offersNoEncrypt: boolean }) {
  const { machines } = usePool();

  return (
    <>
      <div class="fields">
        <TextField label="CPUs" type="number" min={1} placeholder="Automatic" {...bind("cpus")} />
        <TextField label="Memory (GiB)" type="number" min={0.0625} step="any" placeholder="Automatic" {...bind("memory")} />
      </div>
      <Checkbox label="It runs Windows" hint="PPN usually detects this." checked={form.windows} onChange={set("windows")} />
      {isOva && (
        <Checkbox
          label="Use the export’s CPUs, memory and MAC address"
          hint="The MAC address is used only if you connect the VM to the office network."
          checked={form.fromOvf}
          onChange={set("fromOvf")}
        />
      )}
      <BlockInternet checked={form.noInternet} onChange={set("noInternet")} />
      {!form.noInternet && <LanFields value={form.lan} onChange={set("lan")} />}
      <ThinDisk checked={form.thin} onChange={set("thin")} />
      <AllowRented what="the server’s disks" checked={form.allowRented} onChange={set("allowRented")} />
      {offersNoEncrypt && (
        <Checkbox
          label="Import it without encryption"
          hint="An unencrypted export is stored unencrypted. After the import, choose “Encrypt” under the VM’s details."
          checked={form.noEncrypt}
          onChange={set("noEncrypt")}
        />
      )}
      {!machines.some(hasKvm) && (
        <Checkbox
          label="Allow emulation"
          hint="An emulated VM is slow and is not securely isolated from its machine."
          checked={form.emulation}
          onChange={set("emulation")}
        />
      )}
      <Checkbox label="Start the new VM" checked={form.start} onChange={set("start")} />
    </>
  );
}

/**
 * An export is stored as it is, so a pool that encrypts new VMs accepts an unencrypted one only with the owner's consent. Without a
 * plan, only the file's name shows that it may be needed.
 */
function useNoEncrypt(form: ImportForm, fileName: string, plan?: Preview["plan"]) {
  const encrypts = useEncryption().data?.default === true;
  const needed = encrypts && plan?.export_encrypted === false;

  const check = () => {
    if (needed && !form.noEncrypt)
      throw new ApiError("refused", "New VMs are encrypted, but this export is not. To continue, select “Import it without encryption”.");
  };

  return { offered: needed || form.noEncrypt || (encrypts && !plan && isExport(fileName)), check };
}

/** Runs the attempts of a dialog. An attempt continues if the dialog is closed. */
function useAttempts(firstId?: string) {
  const [id, setId] = useState(firstId);
  const jobs = useCell(imports);
  const job = jobs.find((other) => other.id === id);
  const { vms } = usePool();
  const { device } = useSession();
  const signal = useLifetime();

  const checkName = (typed: string): string => {
    const name = checkedName(typed);
    if ([...vms, ...jobs.filter(isActive)].some((other) => other.name === name))
      throw new ApiError("exists", `Another VM is named ${name}. Choose a different name.`);
    return name;
  };

  /** `begin` returns the ID of the import. */
  const run = async (name: string, begin: () => string | Promise<string>) => {
    if (device) await approveUpload(path`/web/imports/${name}`, signal);
    const begun = await begin();
    setId(begun);

    const done = await resultOf(begun);
    if (!done) return "stay";
    if (signal.aborted) {
      toast(`Imported ${name}.`);
      return undefined;
    }
    if (done.notes) toast(done.notes);
    go("vms", name);
    // The owner has seen the result, so Activity does not need to list it.
    return removeImport(begun).catch(() => undefined);
  };

  return { job, kept: job?.kept_ms === undefined ? undefined : job, checkName, run };
}

/** Shows the progress instead of the form while the import runs. The form is only hidden, because its files cannot be set again. */
function FormOrProgress({ job, children }: { job: ImportJob | undefined; children: ComponentChildren }) {
  const active = job && isActive(job) ? job : undefined;

  return (
    <>
      <div hidden={active !== undefined}>
        <div class="stack">{children}</div>
      </div>
      {active && (
        <>
          <Progress {...stepOf(active)} />
          <p>
            You can close this dialog, and follow the import under Activity.
            {active.state === "uploading" && " Keep this browser tab open until the upload has finished."}
          </p>
          <div>
            <Button onClick={() => removeImport(active.id)}>Cancel the import</Button>
          </div>
        </>
      )}
    </>
  );
}

function KeptNote({ job }: { job: ImportJob | undefined }) {
  return job ? <Note>{fileNameOf(job)} is already uploaded, so trying again does not upload it a second time.</Note> : null;
}

function ImportDialog({ onClose }: { onClose: () => void }) {
  const fields = useForm(DEFAULT_IMPORT_FORM);
  const { form, set, bind } = fields;
  const [files, setFiles] = useState<File[]>([]);
  const [dataDisks, setDataDisks] = useState<File[]>([]);
  const { job, kept, checkName, run } = useAttempts();
  const { vms } = usePool();
  const { device } = useSession();
  const file = files.find(({ name }) => hasOvf(name)) ?? files[0];
  const isOva = hasOvf(file?.name ?? "");
  const suggested = file ? freeName(nameLike(file.name.replace(/\.ovf$/i, ""), "vm").replaceAll(".", "-"), vms) : "";
  const options = optionsOf(form, isOva);
  const preview = usePreview(file, dataDisks, options);
  const fileBytes = [...files, ...dataDisks].reduce((sum, { size }) => sum + size, 0);
  const demand = importDemand(preview.plan, fileBytes, form);
  const noEncrypt = useNoEncrypt(form, file?.name ?? "", preview.plan);

  /** A kept upload is of no use once the selection has changed. */
  const select = (main: File[], others: File[]) => {
    setFiles(main);
    setDataDisks(main.some(({ name }) => hasOvf(name)) ? [] : others);
    set("systemDisk")("");
    set("noEncrypt")(false);
    if (job) removeImport(job.id).catch(() => undefined);
  };

  const send = async () => {
    if (!file) return undefined;
    const name = checkName(form.name.trim() || suggested);
    const query = path`file=${file.name}` + options;
    set("name")(name);
    if (kept) await checkSupported(form);
    if (kept) return run(name, () => retryImport(kept.id, name, query));

    const body = combined(file, files, dataDisks, device === true);
    noEncrypt.check();
    await checkPlacement(demand, "uploaded");
    if (job) await removeImport(job.id);
    await checkImportLimit();
    await checkUploadSpace(body);
    return run(name, () => startImport(name, query, body));
  };

  return (
    <FormDialog
      title="Import a server"
      action={kept ? "Try again" : "Import"}
      disabled={preview.pending || preview.error?.code === "invalid"}
      onSubmit={send}
      onClose={onClose}
    >
      <FormOrProgress job={job}>
        <FilesField
          label="File"
          hint="An OVA, all files of an OVF export, or a disk (qcow2, raw, VMDK, VHD, VHDX or VDI)."
          required
          onChange={(chosen) => select(chosen, dataDisks)}
        />
        {!isOva && (
          <FilesField label="Data disks" hint="The server’s other disks, if it has any." onChange={(chosen) => select(files, chosen)} />
        )}
        {isOva && <SystemDisk files={diskFiles(preview.plan)} value={form.systemDisk} onChange={set("systemDisk")} />}
        <TextField label="Name of the new VM" placeholder={suggested} {...bind("name")} />
        <Settings fields={fields} isOva={isOva} offersNoEncrypt={noEncrypt.offered} />
        {file && !(job && isActive(job)) && <ImportPlan preview={preview} demand={demand} />}
        <KeptNote job={kept} />
      </FormOrProgress>
    </FormDialog>
  );
}

/** Retries a failed import with its kept upload. There is no plan here, because this tab may never have had the file. */
export function RetryDialog({ failed, onClose }: { failed: ImportJob; onClose: () => void }) {
  const fields = useForm(formOf(failed));
  const { job, kept, checkName, run } = useAttempts(failed.id);
  const file = fileNameOf(failed);
  const noEncrypt = useNoEncrypt(fields.form, file);

  const send = async () => {
    const name = checkName(fields.form.name.trim());
    await checkSupported(fields.form);
    return run(name, () => retryImport(failed.id, name, path`file=${file}` + optionsOf(fields.form, hasOvf(file))));
  };

  return (
    <FormDialog title={`Import ${file} again`} action="Try again" onSubmit={send} onClose={onClose}>
      <FormOrProgress job={job}>
        <KeptNote job={kept} />
        <TextField label="Name of the new VM" required {...fields.bind("name")} />
        <Settings fields={fields} isOva={hasOvf(file)} offersNoEncrypt={noEncrypt.offered} />
      </FormOrProgress>
    </FormDialog>
  );
}

export function Import() {
  const { right } = useSession();
  if (right !== "owner") return null;

  return (
    <Opens icon="upload" dialog={(close) => <ImportDialog onClose={close} />}>
      Import a server
    </Opens>
  );
}

/** Offers the settings of an OVA that has just been added as an image. */
export function OvfOffer({ ovf, onAccept }: { ovf: Ovf; onAccept: () => void }) {
  const parts = [
    ovf.vcpus ? count(ovf.vcpus, "CPU") : "",
    ovf.memory_bytes ? `${bytes(ovf.memory_bytes)} of memory` : "",
    ovf.mac ? `the MAC address ${ovf.mac} on the office network` : "",
  ];

  return (
    <Note>
      This OVA specifies {list(parts.filter(Boolean))}.{" "}
      <Button small onClick={onAccept}>
        Use these settings
      </Button>
    </Note>
  );
}
