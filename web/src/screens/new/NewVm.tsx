import { useMemo, useState } from "preact/hooks";
import { command } from "../../api/client.ts";
import type { Image } from "../../api/schema.ts";
import { bytes, capital, count } from "../../lib/format.ts";
import { go, href } from "../../lib/route.ts";
import { hasKvm, runsVms } from "../../lib/states.ts";
import { TAGS_HINT } from "../../lib/tags.ts";
import { useAction, useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Checkbox, Choices, Empty, ErrorNote, Loading, Note, Page, Progress, Select, TextField } from "../../ui/index.ts";
import { AddImage, type Ovf, type Step } from "../shared/AddImage.tsx";
import { AllowRented } from "../shared/AllowRented.tsx";
import { FOLDERS_RECIPE } from "../shared/apps.ts";
import { DataDiskFields } from "../shared/DataDiskFields.tsx";
import { machineOptions, useForm, useLifetime } from "../shared/hooks.ts";
import { isIso, useImages } from "../shared/images.ts";
import { LanFields } from "../shared/LanFields.tsx";
import { freeName, isName, nameAdvice, nameLike, namedImages } from "../shared/names.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { SizeFields } from "../shared/SizeFields.tsx";
import { gibText } from "../shared/sizes.ts";
import { useEncryption } from "../shared/useEncryption.ts";
import { useSealing } from "../shared/useSealing.ts";
import { ThinDisk } from "../shared/ThinDisk.tsx";
import { isRestricted } from "../shared/firewall.ts";
import { FirewallFields } from "../shared/FirewallFields.tsx";
import { TuningFields } from "../shared/TuningFields.tsx";
import { Creation } from "./create.ts";
import { Import, OvfOffer } from "./Import.tsx";
import { Imports } from "./Imports.tsx";
import "./new.css";
import { NewApp, useRecipes } from "./NewApp.tsx";
import { Placement } from "./Placement.tsx";
import { type Offer, Systems } from "./Systems.tsx";
import { demand, DEFAULT_VM_FORM, presets, type VmForm } from "./form.ts";

type Fields = ReturnType<typeof useForm<VmForm>>;

function Windows({ fields: { form, set }, isos }: { fields: Fields; isos: Image[] }) {
  const drivers = namedImages(isos)
    .filter(({ name }) => name !== form.system)
    .map(({ name }) => [name, name] as const);
  return (
    <>
      <Checkbox
        label="This is Windows"
        hint="Adds UEFI, a TPM, and a disk and network interface that Windows supports."
        checked={form.windows}
        onChange={set("windows")}
      />
      {form.windows && isos.some(({ name }) => name === form.system) && drivers.length > 0 && (
        <Select
          label="Second CD"
          hint="Optional, for example a driver CD."
          value={form.drivers}
          options={[["", "None"], ...drivers]}
          onChange={set("drivers")}
        />
      )}
    </>
  );
}

function Sizes({ fields: { form, set }, iso }: { fields: Fields; iso: boolean }) {
  const options = Object.entries(presets(iso, form.windows)).map(([value, size]) => ({
    value: value as VmForm["size"],
    title: capital(value),
    text: `${count(size.vcpus, "CPU")}\n${bytes(size.memory_bytes)} memory\n${size.disk_bytes ? bytes(size.disk_bytes) : "up to 20 GiB"} disk`,
  }));
  return (
    <Card title="Size">
      <Choices
        label="You can increase the size later"
        value={form.size}
        options={[...options, { value: "own", title: "Custom", text: "Enter your own values" }]}
        onChange={set("size")}
      />
      {form.size === "own" && <SizeFields size={form.own} onInput={set("own")} />}
      <DataDiskFields sizes={form.dataDisks} onInput={set("dataDisks")} />
    </Card>
  );
}

function Login({ fields: { form, bind } }: { fields: Fields }) {
  const [shown, setShown] = useState(false);
  const { own } = useMay();
  return (
    <Card title="Login">
      <TextField
        label="Password"
        type={shown ? "text" : "password"}
        hint="The console password for the user ppn. You can also set it later."
        {...bind("password")}
      />
      {form.password && <Checkbox label="Show password" checked={shown} onChange={setShown} />}
      <TextField
        label="SSH keys"
        rows={2}
        placeholder="ssh-ed25519 AAAA…"
        {...bind("keys")}
        hint={
          <>
            Optional. Enter one public key per line.{own && " If you leave this empty, your keys on this machine are used."}{" "}
            <code>ppn ssh</code> works without a key.
          </>
        }
      />
    </Card>
  );
}

function Emulation({ fields: { form, set } }: { fields: Fields }) {
  return (
    <Checkbox
      label="Allow emulation"
      hint="Lets the VM run on a machine without KVM. An emulated VM is slow and is not securely isolated from its machine."
      checked={form.emulation}
      onChange={set("emulation")}
    />
  );
}

function Encryption({ fields: { form, set } }: { fields: Fields }) {
  const { data } = useEncryption();
  const { data: sealing, closed } = useSealing();
  if (!data?.on) return null;
  return (
    <>
      {!form.sealed && (
        <Checkbox
          label="Encrypt this VM"
          hint="Protects the VM’s data if its machine is stolen."
          checked={form.encrypted ?? data.default}
          onChange={set("encrypted")}
        />
      )}
      {sealing && (
        <Checkbox
          label="Sealed"
          hint="The VM is encrypted and runs only on sealed machines. Even root on another machine cannot read it."
          checked={form.sealed}
          onChange={set("sealed")}
        />
      )}
      {form.sealed && closed && <Note tone="warn">{closed}</Note>}
    </>
  );
}

function More({ fields, cloud, kvm }: { fields: Fields; cloud: boolean; kvm: boolean }) {
  const { form, set, bind } = fields;
  return (
    <details class="card">
      <summary>More options</summary>
      <div class="stack">
        <div class="fields">
          <Select
            label="Machine"
            value={form.node}
            options={machineOptions(usePool().machines.filter(runsVms), "Automatic")}
            hint="If you choose a machine, the VM stays on it."
            onChange={set("node")}
          />
          <TextField label="Group" placeholder="default" hint="A VM can only reach other VMs in the same group." {...bind("group")} />
          <TextField label="Tags" hint={TAGS_HINT} {...bind("tags")} />
        </div>
        <TuningFields value={form.tuning} onInput={set("tuning")} />
        <ThinDisk checked={form.thin} onChange={set("thin")} />
        <Checkbox label="Keep a replica on a second machine" checked={form.replica} onChange={set("replica")} />
        {!form.private && <AllowRented what="the VM and its replica" checked={form.allowRented} onChange={set("allowRented")} />}
        <Checkbox
          label="Keep it off rented machines"
          hint="It then cannot be moved to one later."
          checked={form.private}
          onChange={set("private")}
        />
        <FirewallFields value={form.firewall} onChange={set("firewall")} />
        {!isRestricted(form.firewall) && <LanFields value={form.lan} onChange={set("lan")} />}
        {kvm && <Emulation fields={fields} />}
        {cloud && <TextField label="User data for cloud-init" rows={4} placeholder="#cloud-config" {...bind("userData")} />}
      </div>
    </details>
  );
}

interface FormProps {
  images: Image[];
  catalog: Offer[];
  onAdded: () => void;
}

function SystemCard({ images, catalog, onAdded, fields }: FormProps & { fields: Fields }) {
  const { form, set } = fields;
  const [ovf, setOvf] = useState<Ovf>();
  const choose = (name: string) => {
    setOvf(undefined);
    set("system")(name);
    set("windows")(/^win(dows)?(\d|-|$)/.test(name));
  };
  const added = (name: string, found?: Ovf) => {
    onAdded();
    choose(name);
    setOvf(found);
  };
  const accept = ({ vcpus, memory_bytes: memory, mac }: Ovf) => {
    set("size")("own");
    set("own")({ ...form.own, cpus: String(vcpus ?? form.own.cpus), memory: memory ? gibText(memory) : form.own.memory });
    if (mac !== undefined) set("lan")({ ...form.lan, lan: true, mac });
    setOvf(undefined);
  };
  const upload = (
    <Opens small icon="upload" dialog={(close) => <AddImage images={images} onAdded={added} onClose={close} />}>
      Add a disk or an ISO
    </Opens>
  );
  return (
    <Card title="System" actions={upload}>
      {ovf && <OvfOffer ovf={ovf} onAccept={() => accept(ovf)} />}
      <Systems images={images} catalog={catalog} chosen={form.system} onChoose={choose} />
      {form.system !== "" && !catalog.some(({ name }) => name === form.system) && <Windows fields={fields} isos={images.filter(isIso)} />}
    </Card>
  );
}

function Form({ images, catalog, onAdded }: FormProps) {
  const { machines, vms } = usePool();
  const fields = useForm({ ...DEFAULT_VM_FORM, system: (images.find((image) => image.name && !isIso(image)) ?? catalog[0])?.name ?? "" });
  const { form, set, bind } = fields;
  const [step, setStep] = useState<Step>();
  const { busy, error, run } = useAction();
  const creation = useMemo(() => new Creation(), []);
  const signal = useLifetime();
  const iso = isIso(images.find(({ name }) => name === form.system));
  const cloud = !iso && !form.windows;
  const kvm = machines.some((machine) => machine.state === "alive" && hasKvm(machine));
  const suggested = freeName(nameLike(form.system.replace(/[-.]\d.*/, ""), "vm"), vms);
  const values = { ...form, name: form.name.trim() || suggested };
  const submit = (event: Event) => {
    event.preventDefault();
    if (busy) return;
    set("name")(values.name); // Keep this name, because the suggestion changes once the VM is listed.
    void run(async () => {
      const vm = await creation.send(values, iso, setStep, signal);
      go("vms", vm.by_id_only ? vm.id : vm.name, cloud ? "console" : "screen");
    });
  };
  // SystemCard is outside the form, because it opens a dialog that contains another form.
  return (
    <div class="new-vm">
      <SystemCard images={images} catalog={catalog} onAdded={onAdded} fields={fields} />
      <form onSubmit={submit}>
        <div class="stack">
          <Sizes fields={fields} iso={iso} />
          {cloud && <Login fields={fields} />}
          <More fields={fields} cloud={cloud} kvm={kvm} />
        </div>
        <div class="card stack outcome">
          <TextField
            label="Name"
            placeholder={suggested}
            hint={isName(values.name) ? `Reachable at ${values.name}.ppn` : nameAdvice(values.name)}
            {...bind("name")}
          />
          <Encryption fields={fields} />
          {!kvm && machines.some(runsVms) && <Emulation fields={fields} />}
          {form.system !== "" && (
            <Placement body={demand(isName(values.name) ? values : { ...values, name: suggested }, iso)} frozen={busy} />
          )}
          {busy && step && (
            <>
              <Progress {...step} />
              <p class="hint">Stay on this screen until the VM starts.</p>
            </>
          )}
          <ErrorNote error={error} />
          <Button submit kind="primary" busy={busy} disabled={form.system === ""}>
            Create VM
          </Button>
        </div>
      </form>
    </div>
  );
}

export function NewVm() {
  const { operate, own } = useMay();
  const [kind, setKind] = useState(usePool().vms.length === 0 ? FOLDERS_RECIPE : "");
  const listed = useRecipes(own);
  const images = useImages();
  const catalog = useLoad("catalog", (signal) => command<{ catalog: Offer[] }>("catalog", {}, undefined, signal));
  const back: [string, string] = ["VMs", href("vms")];
  if (!operate)
    return (
      <Page title="New VM" back={back}>
        <Empty icon="vm" title="This device has view-only access">
          The owner can change this device’s access level under Settings.
        </Empty>
      </Page>
    );
  const known = images.data && (catalog.data ?? catalog.error) && (!own || (listed.data ?? listed.error));
  const recipes = [...(listed.data?.recipes ?? [])].sort((a, b) => Number(a.compose) - Number(b.compose));
  const recipe = recipes.find(({ name }) => name === kind);
  const kinds = [
    ...recipes.map(({ name, title, description }) => ({ value: name, title, text: description })),
    { value: "", title: "A plain VM", text: "A Linux or Windows system that you set up yourself." },
  ];
  const form = recipe ? (
    <NewApp key={kind} recipe={recipe} />
  ) : (
    <Form images={images.data?.images ?? []} catalog={catalog.data?.catalog ?? []} onAdded={images.reload} />
  );
  return (
    <Page
      title="New VM"
      back={back}
      actions={<Import />}
      lead={
        <>
          Or <a href={href("backups")}>restore one from a backup</a>.
        </>
      }
    >
      <Imports />
      <ErrorNote error={images.error ?? catalog.error ?? listed.error} />
      {known && recipes.length > 0 && (
        <Card>
          <Choices label="What do you want to run?" value={kind} options={kinds} onChange={setKind} />
        </Card>
      )}
      <OwnerOnly what="set up an app, such as shared folders" />
      {known ? form : !images.error && <Loading />}
    </Page>
  );
}
