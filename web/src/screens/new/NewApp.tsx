import { useState } from "preact/hooks";
import { command, toError } from "../../api/client";
import { GIB } from "../../lib/format";
import { go } from "../../lib/route";
import { hasKvm } from "../../lib/states";
import { useAction } from "../../store/hooks";
import { usePool } from "../../store/live";
import { Button, Card, Checkbox, ErrorNote, Field, Note, Progress, Select, TextField, toast } from "../../ui";
import type { Step } from "../shared/AddImage";
import { machineOptions, useForm, useLifetime } from "../shared/hooks";
import { freeName, isName, nameAdvice } from "../shared/names";
import { type AppWish, askedSettings, explain, FIRST_APP_WISH, type Recipe, textOf, upCommand } from "./recipes";

type Fields = ReturnType<typeof useForm<AppWish>>;

function TextFile({ what, rows, hint, value, onInput }: { what: string; rows: number; hint: string; value: string; onInput: (text: string) => void }) {
  const read = (file: File | undefined) => file?.arrayBuffer().then((bytes) => onInput(textOf(new Uint8Array(bytes))), (thrown: unknown) => toast(toError(thrown)));
  return (
    <>
      <Field label={`Choose the ${what}`} hint={hint}>{(ids) => <input {...ids} type="file" onChange={(event) => void read(event.currentTarget.files?.[0])} />}</Field>
      <TextField label={`Or paste the ${what}`} rows={rows} value={value} onInput={onInput} />
    </>
  );
}

function Settings({ recipe, fields: { form, set, bind } }: { recipe: Recipe; fields: Fields }) {
  return (
    <Card title={recipe.title}>
      {recipe.compose && <TextFile what="Compose file" rows={10} hint="It goes unchanged to Docker in the VM." {...bind("compose")} />}
      {recipe.compose && <TextFile what=".env" rows={3} hint="Only if the Compose file came with one." {...bind("env")} />}
      {askedSettings(recipe).map(({ name, ask, default: usual }) => (
        <TextField key={name} label={ask || name} placeholder={usual} required={usual === undefined} value={form.settings[name] ?? ""} onInput={(value) => set("settings")({ ...form.settings, [name]: value })} />
      ))}
      {(recipe.web || recipe.compose) && <TextField label="Domain" placeholder="www.example.com" hint="Optional. With a domain, everybody on the internet reaches it." {...bind("domain")} />}
      <div class="fields">
        <TextField label="Memory (GiB)" type="number" min={0.125} step="any" placeholder={String(recipe.memory_bytes / GIB)} {...bind("memory")} />
        <TextField label="Disk (GiB)" type="number" min={0.125} step="any" placeholder={String(recipe.disk_bytes / GIB)} {...bind("disk")} />
        <Select label="Machine" value={form.node} options={machineOptions(usePool().machines, "The best one")} onChange={set("node")} />
      </div>
    </Card>
  );
}

export function NewApp({ recipe }: { recipe: Recipe }) {
  const { machines, vms } = usePool();
  const fields = useForm(FIRST_APP_WISH);
  const { form, set, bind } = fields;
  const [step, setStep] = useState<Step>();
  const { busy, error, run } = useAction();
  const signal = useLifetime();
  const suggested = freeName(recipe.compose ? "app" : recipe.name, vms);
  const name = form.name.trim() || suggested;
  const repeated = !busy && vms.some((vm) => vm.name === name);
  const failure = error && explain(error, name);
  const submit = (event: Event) => {
    event.preventDefault();
    if (busy) return;
    set("name")(name); // the suggestion would change as soon as the VM is listed
    setStep({ label: "Asking the pool" });
    void run(async () => {
      const onProgress = (label: string, done?: number) => setStep({ label, done, total: done ? 100 : 0 });
      await command(...upCommand(recipe, { ...form, name }), onProgress, signal);
      go("vms", name);
    });
  };
  return (
    <div class="new-vm">
      <form onSubmit={submit}>
        <Settings recipe={recipe} fields={fields} />
        <div class="card stack outcome">
          <TextField label="Name" placeholder={suggested} hint={isName(name) ? `It is reached as ${name}.ppn` : nameAdvice(name)} {...bind("name")} />
          {!machines.some((machine) => machine.state === "alive" && hasKvm(machine)) &&
            <Checkbox label="Allow emulation" hint="For a machine without KVM. The app is slow, and the machine is not protected from it." checked={form.emulation} onChange={set("emulation")} />}
          {repeated && <Note tone="warn">{name} exists. If it is this app, it gets what you enter here, and keeps its data.</Note>}
          {busy && step && <><Progress {...step} /><p class="hint">This takes some minutes. Stay on this screen until the app answers.</p></>}
          <ErrorNote error={failure?.error} />
          {failure?.guest && <pre class="guest-said" tabIndex={0}>{failure.guest}</pre>}
          <Button submit kind="primary" busy={busy}>{repeated ? `Apply to ${name}` : "Create the app"}</Button>
        </div>
      </form>
    </div>
  );
}
