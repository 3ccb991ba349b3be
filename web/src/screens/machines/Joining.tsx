// The dialogs for adding a machine to the pool, either with an invite or by admitting its join request.
import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, Join } from "../../api/schema.ts";
import { clock } from "../../lib/format.ts";
import { isDown } from "../../lib/states.ts";
import { useAction } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Button, Checkbox, Choices, Copy, Dialog, ErrorNote, FormDialog, Loading, Note, Select, toast } from "../../ui/index.ts";
import { useEncryption } from "../shared/useEncryption.ts";
import { DataAtRisk, isPending, useWhatIf } from "./DataAtRisk.tsx";
import { RELAY_HINT, RELAY_PORTS } from "./paths.ts";
import { StickForm } from "./StickForm.tsx";
import { admissionTerms, inviteTerms, type Whose } from "./whose.ts";
import "./machines.css";

const RENTED = { value: "rented", title: "Rented", text: "Cannot control the pool, because the provider can read its data." } as const;
const OWN = { value: "own", title: "My own", text: "Gets the pool’s keys, and can manage all VMs." } as const;
/** Before the machine has asked to join, the pool cannot tell where it is. */
const IN_ADVANCE = [
  { value: "office", title: "My own, in the office", text: "If it connects from elsewhere, it waits for your approval." },
  { ...OWN, title: "My own, elsewhere" },
  RENTED,
] as const;

function WhoseChoice({ value, onChange }: { value: Whose; onChange: (whose: Whose) => void }) {
  return <Choices label="Whose machine is it?" value={value} options={IN_ADVANCE} onChange={onChange} />;
}

/** The browser never sees the recovery phrase, so it can only say where to enter it. */
function EncryptionOffer({ own }: { own: boolean }) {
  const { data } = useEncryption(own);
  if (!own || !data || data.on || data.nodes.filter(({ opens }) => opens !== "rented").length !== 1) return null;
  return (
    <Note>
      When this machine has joined, turn on encryption, so that a thief can read neither new VMs nor your backups. Press e on the screen of
      PPN OS, or run <code>sudo ppn setup</code> on Debian.
    </Note>
  );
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
  const [chosen, setChosen] = useState<"own" | "rented" | "">("");
  const whose = chosen === "" && !join.outside ? "own" : chosen;
  const [relay, setRelay] = useState(false);
  const [replaces, setReplaces] = useState("");
  const whatIf = useWhatIf(replaces);
  const admit = async () => {
    // Use the ID, because another machine may ask to join under the same name.
    const terms = { ...admissionTerms(chosen), ...(relay && { relay }), ...(replaces && { replaces }) };
    const { replaced } = await request<Answer<"join_admit">>("POST", path`/v1/joins/${join.id}/admit`, terms);
    const old = replaced?.revoked ? `, and ${replaced.name} has been revoked` : `, but ${replaced?.name ?? ""} still has to be revoked`;
    toast(`${join.name} has been admitted${replaced ? old : ""}.`);
  };
  return (
    <FormDialog
      title={`Admit ${join.name}?`}
      action="The words match: admit"
      disabled={whose === "" || (replaces !== "" && isPending(whatIf))}
      onSubmit={admit}
      onClose={onClose}
    >
      <p>
        The new machine shows six words on its screen (PPN OS) or in the output of <code>sudo ppn status</code> (Debian). Check that they
        match these:
      </p>
      <Words words={join.words} />
      {join.outside && (
        <Note tone="warn">
          This machine is asking from outside your office ({join.address}). If it is a server at a hosting provider, choose Rented.
        </Note>
      )}
      <Choices label="Whose machine is it?" value={whose} options={[OWN, RENTED]} onChange={setChosen} />
      {whose === "rented" && <Checkbox label="Use as a relay" hint={RELAY_HINT} checked={relay} onChange={setRelay} />}
      {down.length > 0 && (
        <Select
          label="Does it replace a machine?"
          value={replaces}
          onChange={setReplaces}
          options={[["", "No"], ...down.map((machine) => [machine.id, `Yes, ${machine.name}`] as const)]}
          hint={replaces && "The old machine is revoked, and can never rejoin. Fail over its VMs first."}
        />
      )}
      {!replaces && <EncryptionOffer own={whose === "own"} />}
      {replaces && <DataAtRisk whatIf={whatIf} />}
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
        This cannot be undone. If the machine turns out to be yours, it needs a new identity before it can ask again: press i on its PPN OS
        screen, or run <code>sudo ppn-node --rejoin</code> on Debian.
      </p>
    </FormDialog>
  );
}

function Invite() {
  const [whose, setWhose] = useState<Whose>("office");
  const [invite, setInvite] = useState<Answer<"invite">>();
  const { busy, error, run } = useAction();
  if (invite !== undefined) {
    return (
      <>
        <Copy text={invite.token} what="the invite" />
        <p>On the new machine, save the invite in a file that only root can read, then run:</p>
        <Copy text="sudo ppn setup token=@FILE" what="the command" />
        <Note tone="warn">
          Anyone who has this invite can join the pool, so share it privately. It is valid for one machine until{" "}
          {clock(invite.expires_unix_ms)}.
        </Note>
      </>
    );
  }
  return (
    <>
      <WhoseChoice value={whose} onChange={setWhose} />
      <ErrorNote error={error} />
      <Button
        kind="primary"
        busy={busy}
        onClick={() => run(async () => setInvite(await request("POST", "/v1/invites", inviteTerms(whose))))}
      >
        Create an invite
      </Button>
    </>
  );
}

const WAYS = [
  { value: "stick", title: "USB stick", text: "Erase a PC and install PPN OS." },
  { value: "words", title: "Six words", text: "Approve a join request. Also works for a Raspberry Pi." },
  { value: "invite", title: "Invite", text: "Let a Debian machine join without approval." },
  { value: "ssh", title: "Over SSH", text: "Install PPN on a Debian machine." },
] as const;

export function InviteDialog({ onClose }: { onClose: () => void }) {
  const { status, joins, machines } = usePool();
  const [whose, setWhose] = useState<Whose>("office");
  const [way, setWay] = useState<(typeof WAYS)[number]["value"]>(machines.some((machine) => "os" in machine) ? "stick" : "words");
  const [chosen, setChosen] = useState<Join>();
  const endpoint = status?.endpoints?.[0];
  const host = endpoint?.address.includes(":") ? `[${endpoint.address}]` : endpoint?.address;
  const seed = endpoint === undefined ? "ADDRESS" : `${host ?? ""}:${endpoint.port}`;
  if (chosen !== undefined) return <AdmitDialog join={chosen} onClose={onClose} />;
  return (
    <Dialog title="Add a machine" onClose={onClose}>
      <Choices label="How should the machine join?" value={way} options={WAYS} onChange={setWay} />
      {way === "stick" && (
        <StickForm whose={whose}>
          <WhoseChoice value={whose} onChange={setWhose} />
        </StickForm>
      )}
      {way === "words" && (
        <>
          <p>
            On PPN OS, press j on the new machine’s screen and enter <code>{seed}</code>. On Debian, Ubuntu or Mint, install the PPN package
            and run:
          </p>
          <Copy text={`sudo ppn setup seed=${seed}`} what="the command" />
          {joins.length === 0 && <Loading text="Waiting for a join request" />}
          {joins.map((join) => (
            <Button key={join.id} kind="primary" onClick={() => setChosen(join)}>
              {join.name} wants to join: compare the words
            </Button>
          ))}
        </>
      )}
      {way === "invite" && <Invite />}
      {way === "ssh" && (
        <>
          <p>
            Run this command on {status?.name} (Debian only). USER must be allowed to use sudo on the new machine. For a rented machine, add{" "}
            <code>--rented</code>. For a Raspberry Pi, add <code>--package</code> followed by the path to the arm64 package.
          </p>
          <Copy text="sudo ppn enroll USER@HOST" what="the command" />
          <p class="hint">
            To use a server as a relay, add <code>--relay</code>. Its provider’s firewall must allow {RELAY_PORTS}.
          </p>
        </>
      )}
      <EncryptionOffer own={whose !== "rented"} />
    </Dialog>
  );
}
