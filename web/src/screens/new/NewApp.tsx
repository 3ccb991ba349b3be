import { useState } from "preact/hooks";
import { command, commandWithNotes, toError } from "../../api/client.ts";
import type { Answer, Vm } from "../../api/schema.ts";
import { GIB } from "../../lib/format.ts";
import { go, href } from "../../lib/route.ts";
import { hasKvm, runsVms } from "../../lib/states.ts";
import { useAction, useGet, useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import {
  Button,
  Card,
  Checkbox,
  ErrorNote,
  Field,
  Loading,
  Note,
  Page,
  Progress,
  Prose,
  Select,
  TextField,
  toast,
} from "../../ui/index.ts";
import type { Step } from "../shared/AddImage.tsx";
import { AllowRented } from "../shared/AllowRented.tsx";
import { Audience } from "../shared/Audience.tsx";
import { FOLDERS_RECIPE } from "../shared/apps.ts";
import { machineOptions, useForm, useLifetime } from "../shared/hooks.ts";
import { freeName, isName, nameAdvice } from "../shared/names.ts";
import {
  type AppForm,
  askedSettings,
  type DryRun,
  explain,
  DEFAULT_APP_FORM,
  lastWords,
  type Recipe,
  summary,
  textOf,
  upCommand,
  warnings,
} from "./recipes.ts";

type Fields = ReturnType<typeof useForm<AppForm>>;

export const useRecipes = (wanted = true) =>
  useLoad(wanted ? "recipes" : null, (signal) => command<{ recipes: Recipe[] }>("recipes", { list: true }, undefined, signal));

function TextFile({
  what,
  rows,
  hint,
  value,
  onInput,
}: {
  what: string;
  rows: number;
  hint: string;
  value: string;
  onInput: (text: string) => void;
}) {
  const read = (file: File | undefined) =>
    file?.arrayBuffer().then(
      (bytes) => onInput(textOf(new Uint8Array(bytes))),
      (thrown: unknown) => toast(toError(thrown)),
    );
  return (
    <>
      <Field label={`Choose the ${what}`} hint={hint}>
        {(ids) => <input {...ids} type="file" onChange={(event) => void read(event.currentTarget.files?.[0])} />}
      </Field>
      <TextField label={`Or paste the ${what}`} rows={rows} value={value} onInput={onInput} />
    </>
  );
}

function ComposeFields({ isNew, bind }: { isNew: boolean; bind: Fields["bind"] }) {
  return (
    <>
      <TextFile what="Compose file" rows={10} hint="The file is passed unchanged to Docker in the VM." {...bind("compose")} />
      <TextFile
        what=".env"
        rows={3}
        hint="Only needed if your Compose file came with one. Keep both files, because you will need them to change the app later."
        {...bind("env")}
      />
      {isNew && (
        <TextField
          label="Outbound rule"
          placeholder="192.168.1.20:445"
          hint="Only needed if the project uses a NAS or another server in the office. Enter its address or a range, with an optional port."
          {...bind("outbound")}
        />
      )}
    </>
  );
}

function Settings({ recipe, vm, fields: { form, set, bind } }: { recipe: Recipe; vm: Vm | undefined; fields: Fields }) {
  const { machines } = usePool();
  const ports = useGet<Answer<"ports">>(vm ? "/v1/ports" : null).data?.ports;
  const hasDomain = ports?.some((port) => port.vm_id === vm?.id && port.domain !== "") ?? false;
  const size = (now: number | undefined, least: number) =>
    now || least ? String(Math.round((100 * Math.max(now ?? 0, least)) / GIB) / 100) : "20";
  return (
    <Card title={recipe.title}>
      {recipe.compose && <ComposeFields isNew={!vm} bind={bind} />}
      {askedSettings(recipe).map(({ name, ask, default: usual }) => (
        <TextField
          key={name}
          label={ask || name}
          placeholder={vm ? "Unchanged" : usual}
          required={!vm && usual === undefined}
          value={form.settings[name] ?? ""}
          onInput={(value) => set("settings")({ ...form.settings, [name]: value })}
        />
      ))}
      {(recipe.web || recipe.compose) && (
        <TextField
          label="Domain"
          placeholder={vm ? "Unchanged" : "www.example.com"}
          hint="Optional. A name in a domain that you own gives the app a certificate that every browser trusts."
          value={form.domain}
          onInput={(domain) => {
            set("domain")(domain);
            // A first domain is public unless the request says otherwise, so the form never leaves that open.
            if (!hasDomain && !form.audience) set("audience")("internal");
          }}
        />
      )}
      {form.domain.trim() !== "" && <Audience value={form.audience} mayKeep={hasDomain} onChange={set("audience")} />}
      <div class="fields">
        <TextField
          label="Memory (GiB)"
          type="number"
          min={0.125}
          step="any"
          placeholder={size(vm?.memory_bytes, recipe.memory_bytes)}
          {...bind("memory")}
        />
        <TextField
          label="Disk (GiB)"
          type="number"
          min={0.125}
          step="any"
          placeholder={size(vm?.disk_bytes, recipe.disk_bytes)}
          hint={
            !vm &&
            `${recipe.name === FOLDERS_RECIPE ? "Allow about 1.5 times the current size of your files." : "The default is reduced if disk space is low."} You can grow the disk later.`
          }
          {...bind("disk")}
        />
        {!vm && (
          <Select
            label="Machine"
            value={form.node}
            options={machineOptions(machines.filter(runsVms), "Automatic")}
            onChange={set("node")}
          />
        )}
      </div>
      {!vm && <AllowRented what="the app’s data" checked={form.allowRented} onChange={set("allowRented")} />}
    </Card>
  );
}

/** The result of a dry run. `values` is the form's content at that time, as JSON. */
interface Plan {
  values: string;
  summary: string;
  changes: string[];
  warnings: string[];
}

function Planned({ plan }: { plan: Plan }) {
  return (
    <>
      {plan.warnings.map((text) => (
        <Note key={text} tone="warn">
          <Prose text={text} />
        </Note>
      ))}
      {plan.summary && <p>{plan.summary}</p>}
      <p>
        {plan.changes.length > 0
          ? "These changes will be made:"
          : "There are no changes. If the app is not responding, it will be set up again."}
      </p>
      {plan.changes.length > 0 && (
        <pre class="guest-said" tabIndex={0}>
          {plan.changes.join("\n")}
        </pre>
      )}
    </>
  );
}

/**
 * Changing an app or submitting a Compose file starts with a dry run. If the VM exists or there is a warning, the user must submit
 * again to apply it.
 */
function useUp(recipe: Recipe, values: AppForm, exists: boolean) {
  const [step, setStep] = useState<Step>();
  const [last, setLast] = useState<Plan>();
  const { busy, error, run } = useAction();
  const signal = useLifetime();
  const plan = last?.values === JSON.stringify(values) ? last : undefined;
  const mayGoOn = async (name: string, fields: object) => {
    const asked = commandWithNotes<DryRun>(name, { ...fields, dry_run: true }, undefined, signal);
    const dry = await asked.catch((thrown: unknown) => {
      if (exists || toError(thrown).code !== "refused") throw thrown; // Only the real run explains why no machine can run the app.
      return undefined;
    });
    const found = dry && {
      values: JSON.stringify(values),
      summary: summary(dry.result),
      changes: dry.result.changes,
      warnings: warnings(dry.result, dry.notes),
    };
    if (!exists && !found?.warnings.length) return true;
    setLast(found);
    return false;
  };
  const begin = () =>
    run(async () => {
      const [name, fields] = upCommand(recipe, values);
      setStep({ label: "Contacting the pool" });
      setLast(undefined);
      if (!plan && (exists || recipe.compose) && !(await mayGoOn(name, fields))) return;
      // One of the warnings that the user has now accepted may be that a different project is replaced.
      const confirmed = recipe.compose && exists && plan?.warnings.length ? { ...fields, yes: true } : fields;
      // The request outlives this screen, so that its result can still be reported.
      const { notes } = await commandWithNotes(name, confirmed, (label, done) => setStep({ label, done, total: done ? 100 : 0 })).catch(
        (thrown: unknown) => {
          if (signal.aborted) toast(explain(toError(thrown)).error);
          throw thrown;
        },
      );
      if (lastWords(notes) !== "") toast({ warning: lastWords(notes) });
      if (signal.aborted) toast(`The app ${values.name} is ready.`);
      else go(recipe.name === FOLDERS_RECIPE ? "folders" : "vms", values.name);
    });
  return { step: busy ? step : undefined, plan, failure: error && explain(error), begin };
}

/** If `changed` is set, the form edits the existing app with that name. */
export function NewApp({ recipe, changed }: { recipe: Recipe; changed?: string }) {
  const { machines, vms } = usePool();
  const fields = useForm({ ...DEFAULT_APP_FORM, name: changed ?? "" });
  const { form, set, bind } = fields;
  const suggested = freeName(recipe.compose ? "app" : recipe.name, vms);
  const name = form.name.trim() || suggested;
  const vm = vms.find((other) => other.name === name);
  const taken = vm !== undefined && vm.app !== recipe.name;
  const { step, plan, failure, begin } = useUp(recipe, { ...form, name }, vm !== undefined);
  const submit = (event: Event) => {
    event.preventDefault();
    if (step || taken) return;
    set("name")(name); // Keep this name, because the suggestion changes once the VM is listed.
    void begin();
  };
  const advice = taken ? `Another VM is named ${name}. Choose another name.` : isName(name) ? `Reachable at ${name}.ppn` : nameAdvice(name);
  const action = vm ? (plan ? `Apply to ${name}` : "Preview changes") : plan ? "Create anyway" : "Create the app";
  return (
    <div class="new-vm">
      <form onSubmit={submit}>
        <Settings recipe={recipe} vm={taken ? undefined : vm} fields={fields} />
        <div class="card stack outcome">
          {changed === undefined && <TextField label="Name" placeholder={suggested} hint={advice} {...bind("name")} />}
          {!vm && machines.some(runsVms) && !machines.some((machine) => machine.state === "alive" && hasKvm(machine)) && (
            <Checkbox
              label="Allow emulation"
              hint="None of your machines has virtualisation enabled in its BIOS. With emulation, the app runs slowly and is not securely isolated from its machine."
              checked={form.emulation}
              onChange={set("emulation")}
            />
          )}
          {vm && !taken && !step && <Note>{name} will be updated with these settings. Its data is kept.</Note>}
          {plan && <Planned plan={plan} />}
          {step && (
            <>
              <Progress {...step} />
              <p class="hint">This takes a few minutes. You can use the other screens meanwhile, and a message will tell you the result.</p>
            </>
          )}
          <ErrorNote error={failure?.error} />
          {failure?.guest && (
            <pre class="guest-said" tabIndex={0}>
              {failure.guest}
            </pre>
          )}
          <Button submit kind="primary" busy={step !== undefined} disabled={taken}>
            {step ? "Working" : action}
          </Button>
        </div>
      </form>
    </div>
  );
}

export function ChangeApp({ name }: { name: string }) {
  const vm = usePool().vms.find((other) => other.name === name);
  const { data, error } = useRecipes();
  const recipe = data?.recipes.find((one) => one.name === vm?.app);
  return (
    <Page title={`Change the app ${name}`} back={[name, href("vms", name)]}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {recipe && <NewApp recipe={recipe} changed={name} />}
      {data && !recipe && (
        <Note>
          The web UI can only change apps that are included with PPN. For a custom recipe, run its command again on a machine in the pool.
        </Note>
      )}
    </Page>
  );
}
