// How a machine gets into the pool: by an invite, or by asking and being admitted.
import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import type { Join } from "../../api/types";
import { clock } from "../../lib/format";
import { isDown } from "../../lib/states";
import { useAction } from "../../store/hooks";
import { usePool } from "../../store/live";
import { Button, Checkbox, Choices, Copy, Dialog, ErrorNote, FormDialog, Loading, Note, Select, toast } from "../../ui";
import { StickForm } from "./StickForm";
import "./machines.css";

type Whose = "own" | "rented";

const rightsOf = (whose: Whose) => (whose === "rented" ? { rights: "host,rented" } : {});

function WhoseChoice({ value, onChange }: { value: Whose; onChange: (whose: Whose) => void }) {
  const options = [
    { value: "own", title: "My own", text: "It may handle all VMs." },
    { value: "rented", title: "Rented", text: "Its provider can read it, so it gets no control." },
  ] as const;
  return <Choices label="Whose machine is it?" value={value} options={options} onChange={onChange} />;
}

export function Words({ words }: { words: string }) {
  return (
    <ol class="words" aria-label="The six words">
      {words.split(/[\s-]+/).map((word, index) => (
        <li key={index}>{word}</li>
      ))}
    </ol>
  );
}

export function AdmitDialog({ join, onClose }: { join: Join; onClose: () => void }) {
  const down = usePool().machines.filter(isDown);
  const [whose, setWhose] = useState<Whose>("own");
  const [relay, setRelay] = useState(false);
  const [replaces, setReplaces] = useState("");
  const admit = async () => {
    // By its id: a second machine may ask by the same name.
    await request("POST", path`/v1/joins/${join.id}/admit`, { ...rightsOf(whose), ...(relay && { relay }), ...(replaces && { replaces }) });
    toast(`${join.name} is admitted.`);
  };
  return (
    <FormDialog title={`Admit ${join.name}?`} action="The words match: admit" onSubmit={admit} onClose={onClose}>
      <p>
        The new machine shows six words: on its screen with PPN OS, and in <code>sudo ppn status</code> with Debian. They must be these:
      </p>
      <Words words={join.words} />
      <WhoseChoice value={whose} onChange={setWhose} />
      {whose === "rented" && (
        <Checkbox
          label="Let it relay"
          hint="It passes on packets, which it cannot read, between machines that cannot meet."
          checked={relay}
          onChange={setRelay}
        />
      )}
      {down.length > 0 && (
        <Select
          label="Does it replace a machine?"
          value={replaces}
          onChange={setReplaces}
          options={[["", "No"], ...down.map((machine) => [machine.id, `Yes, ${machine.name}`] as const)]}
          hint={replaces && "The old one can never join again. Take its VMs over first."}
        />
      )}
    </FormDialog>
  );
}

export function DenyDialog({ join, onClose }: { join: Join; onClose: () => void }) {
  return (
    <FormDialog
      title={`Deny ${join.name}?`}
      action="Deny"
      danger
      onSubmit={() => request("POST", path`/v1/joins/${join.id}/deny`)}
      onClose={onClose}
    >
      <p>
        That is permanent. If it is yours after all, give it a new identity, with which it asks again: the key i on the screen of PPN OS, or{" "}
        <code>sudo ppn-node --rejoin</code> on Debian.
      </p>
    </FormDialog>
  );
}

function Invite() {
  const [whose, setWhose] = useState<Whose>("own");
  const [invite, setInvite] = useState<{ token: string; expires_unix_ms: number }>();
  const { busy, error, run } = useAction();
  if (invite !== undefined) {
    return (
      <>
        <Copy text={invite.token} what="the invite" />
        <p>Save it on the new machine, in a file that only root can read, and run there:</p>
        <Copy text="sudo ppn setup token=@FILE" what="the command" />
        <Note tone="warn">
          Whoever has it gets in, so send it in private. It is good for one machine, until {clock(invite.expires_unix_ms)}.
        </Note>
      </>
    );
  }
  return (
    <>
      <WhoseChoice value={whose} onChange={setWhose} />
      <ErrorNote error={error} />
      <Button kind="primary" busy={busy} onClick={() => run(async () => setInvite(await request("POST", "/v1/invites", rightsOf(whose))))}>
        Make an invite
      </Button>
    </>
  );
}

const WAYS = [
  { value: "stick", title: "USB stick", text: "Erases a PC, and installs PPN OS." },
  { value: "words", title: "Six words", text: "It asks, you admit. Also for a Raspberry Pi." },
  { value: "invite", title: "Invite", text: "Debian gets in at once." },
  { value: "ssh", title: "Over SSH", text: "Installs PPN on Debian." },
] as const;

export function InviteDialog({ onClose }: { onClose: () => void }) {
  const { status, joins, machines } = usePool();
  const [whose, setWhose] = useState<Whose>("own");
  const [way, setWay] = useState<(typeof WAYS)[number]["value"]>(machines.some((machine) => "os" in machine) ? "stick" : "words");
  const [chosen, setChosen] = useState<Join>();
  const endpoint = status?.endpoints?.[0];
  const host = endpoint?.address.includes(":") ? `[${endpoint.address}]` : endpoint?.address;
  const seed = endpoint === undefined ? "ADDRESS" : `${host ?? ""}:${endpoint.port}`;
  if (chosen !== undefined) return <AdmitDialog join={chosen} onClose={onClose} />;
  return (
    <Dialog title="Add a machine" onClose={onClose}>
      <Choices label="How shall it join?" value={way} options={WAYS} onChange={setWay} />
      {way === "stick" && (
        <StickForm rented={whose === "rented"}>
          <WhoseChoice value={whose} onChange={setWhose} />
        </StickForm>
      )}
      {way === "words" && (
        <>
          <p>
            With PPN OS, press j on its screen and type <code>{seed}</code>. With Debian 12 or 13, install PPN's package and run there:
          </p>
          <Copy text={`sudo ppn setup seed=${seed}`} what="the command" />
          {joins.length === 0 && <Loading text="It appears here when it asks" />}
          {joins.map((join) => (
            <Button key={join.id} kind="primary" onClick={() => setChosen(join)}>
              {join.name} asks: compare the words
            </Button>
          ))}
        </>
      )}
      {way === "invite" && <Invite />}
      {way === "ssh" && (
        <>
          <p>
            Run this on {status?.name}, if that runs Debian, with a login on the new machine that may use sudo. For a rented one, add{" "}
            <code>--rented</code>. For a Raspberry Pi, add <code>--package</code> and the arm64 package.
          </p>
          <Copy text="sudo ppn enroll USER@HOST" what="the command" />
        </>
      )}
    </Dialog>
  );
}
