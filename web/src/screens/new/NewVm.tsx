import { useMemo, useState } from "preact/hooks";
import { command } from "../../api/client";
import { bytes, capital, count } from "../../lib/format";
import { go, href } from "../../lib/route";
import { hasKvm, runsVms } from "../../lib/states";
import { useAction, useLoad } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Button, Card, Checkbox, Choices, Empty, ErrorNote, Loading, Note, Page, Progress, Select, TextField } from "../../ui";
import { AddImage, type Step } from "../shared/AddImage";
import { FOLDERS_RECIPE } from "../shared/apps";
import { machineOptions, useForm, useLifetime } from "../shared/hooks";
import { type Image, isIso, useImages } from "../shared/images";
import { freeName, isName, nameAdvice, nameLike } from "../shared/names";
import { Opens } from "../shared/Opens";
import { OwnerOnly } from "../shared/OwnerOnly";
import { SizeFields } from "../shared/SizeFields";
import { useEncryption } from "../shared/useEncryption";
import { useSealing } from "../shared/useSealing";
import { Creation } from "./create";
import "./new.css";
import { NewApp, useRecipes } from "./NewApp";
import { Placement } from "./Placement";
import { type Offer, Systems } from "./Systems";
import { demand, FIRST_WISH, presets, type Wish } from "./wish";

type Fields = ReturnType<typeof useForm<Wish>>;

function Windows({ fields: { form, set }, isos }: { fields: Fields; isos: Image[] }) {
  const drivers = isos.filter(({ name }) => name !== form.system).map(({ name }) => [name, name] as const);
  return (
    <>
      <Checkbox
        label="This is Windows"
        hint="It gets UEFI, a TPM, and a disk and a network card that Windows knows."
        checked={form.windows}
        onChange={set("windows")}
      />
      {form.windows && isos.some(({ name }) => name === form.system) && drivers.length > 0 && (
        <Select
          label="Second CD"
          hint="Optional, for example with drivers."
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
    value: value as Wish["size"],
    title: capital(value),
    text: `${count(size.vcpus, "CPU")}\n${bytes(size.memory_bytes)} memory\n${size.disk_bytes ? bytes(size.disk_bytes) : "up to 20 GiB"} disk`,
  }));
  return (
    <Card title="Size">
      <Choices
        label="You can enlarge it later"
        value={form.size}
        options={[...options, { value: "own", title: "Own size", text: "Any numbers" }]}
        onChange={set("size")}
      />
      {form.size === "own" && <SizeFields size={form.own} onInput={set("own")} />}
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
        hint="For the user ppn at the console. You can also set it later."
        {...bind("password")}
      />
      {form.password && <Checkbox label="Show what I type" checked={shown} onChange={setShown} />}
      <TextField
        label="SSH keys"
        rows={2}
        placeholder="ssh-ed25519 AAAA…"
        {...bind("keys")}
        hint={
          <>
            Optional: public keys, one a line{own && ", in place of your own on this machine"}. <code>ppn ssh</code> needs none.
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
      hint="For a machine without KVM. The VM is slow, and the machine is not protected from it."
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
          label="Encrypt it"
          hint="Whoever takes its machine cannot read it."
          checked={form.encrypted ?? data.default}
          onChange={set("encrypted")}
        />
      )}
      {sealing && (
        <Checkbox
          label="Sealed"
          hint="It is encrypted, and runs only on sealed machines. Root on another one cannot read it."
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
            options={machineOptions(usePool().machines.filter(runsVms), "The best one")}
            hint="One that you choose keeps the VM."
            onChange={set("node")}
          />
          <TextField label="Group" placeholder="default" hint="It reaches only the VMs of its group." {...bind("group")} />
        </div>
        <Checkbox label="Keep a copy on a second machine" checked={form.copy} onChange={set("copy")} />
        <Checkbox label="Keep it off rented machines" checked={form.private} onChange={set("private")} />
        <Checkbox
          label="Put it into the office network"
          hint="It gets an address from your router, and everybody there reaches all its ports."
          checked={form.lan}
          onChange={set("lan")}
        />
        {kvm && <Emulation fields={fields} />}
        {cloud && <TextField label="User data for cloud-init" rows={4} placeholder="#cloud-config" {...bind("userData")} />}
      </div>
    </details>
  );
}

function Form({ images, catalog, onAdded }: { images: Image[]; catalog: Offer[]; onAdded: () => void }) {
  const { machines, vms } = usePool();
  const fields = useForm({ ...FIRST_WISH, system: (images.find((image) => image.name && !isIso(image)) ?? catalog[0])?.name ?? "" });
  const { form, set, bind } = fields;
  const [step, setStep] = useState<Step>();
  const { busy, error, run } = useAction();
  const creation = useMemo(() => new Creation(), []);
  const signal = useLifetime();
  const iso = isIso(images.find(({ name }) => name === form.system));
  const cloud = !iso && !form.windows;
  const kvm = machines.some((machine) => machine.state === "alive" && hasKvm(machine));
  const suggested = freeName(nameLike(form.system.replace(/[-.]\d.*/, ""), "vm"), vms);
  const wish = { ...form, name: form.name.trim() || suggested };
  const choose = (name: string) => {
    set("system")(name);
    set("windows")(/^win(dows)?(\d|-|$)/.test(name));
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (busy) return;
    set("name")(wish.name); // the suggestion would change as soon as the VM is listed
    void run(async () => {
      const vm = await creation.send(wish, iso, setStep, signal);
      go("vms", vm.by_id_only ? vm.id : vm.name, cloud ? "console" : "screen");
    });
  };
  const added = (name: string) => {
    onAdded();
    choose(name);
  };
  const upload = (
    <Opens small icon="upload" dialog={(close) => <AddImage images={images} onAdded={added} onClose={close} />}>
      Add a disk or an ISO
    </Opens>
  );
  // The dialog has a form of its own, so the card with its button stands outside this one.
  return (
    <div class="new-vm">
      <Card title="System" actions={upload}>
        <Systems images={images} catalog={catalog} chosen={form.system} onChoose={choose} />
        {form.system !== "" && !catalog.some(({ name }) => name === form.system) && <Windows fields={fields} isos={images.filter(isIso)} />}
      </Card>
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
            hint={isName(wish.name) ? `It is reached as ${wish.name}.ppn` : nameAdvice(wish.name)}
            {...bind("name")}
          />
          <Encryption fields={fields} />
          {!kvm && machines.some(runsVms) && <Emulation fields={fields} />}
          {form.system !== "" && <Placement body={demand(isName(wish.name) ? wish : { ...wish, name: suggested }, iso)} frozen={busy} />}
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
        <Empty icon="vm" title="This device may only look">
          The owner can let it operate, under Settings.
        </Empty>
      </Page>
    );
  const known = images.data && (catalog.data ?? catalog.error) && (!own || (listed.data ?? listed.error));
  const recipes = [...(listed.data?.recipes ?? [])].sort((a, b) => Number(a.compose) - Number(b.compose));
  const recipe = recipes.find(({ name }) => name === kind);
  const kinds = [
    ...recipes.map(({ name, title, description }) => ({ value: name, title, text: description })),
    { value: "", title: "An empty system", text: "Linux or Windows, for you to set up." },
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
      lead={
        <>
          Or <a href={href("backups")}>restore one from a backup</a>.
        </>
      }
    >
      <ErrorNote error={images.error ?? catalog.error ?? listed.error} />
      {known && recipes.length > 0 && (
        <Card>
          <Choices label="What shall it run?" value={kind} options={kinds} onChange={setKind} />
        </Card>
      )}
      <OwnerOnly what="set up an app, such as shared folders" />
      {known ? form : !images.error && <Loading />}
    </Page>
  );
}
