import type { ComponentChildren } from "preact";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Icon, LinkButton } from "../../ui/index.ts";
import { opened } from "../../ui/Advice.tsx";
import { RestoreOffer } from "../recover/RestoreOffer.tsx";
import { type Done, SETUP_STEPS, type SetupStep } from "./setup.ts";
import type { Setup } from "./useSetup.ts";

const TEXTS: Record<SetupStep, [title: string, reason: string]> = {
  machine: ["Add a second machine", "Any old laptop or PC will do. It can take over if the first machine fails."],
  selftest: ["Run the self-test", "In a few minutes, it checks that your machines can run, replicate and back up VMs."],
  vm: ["Create shared folders or a VM", "Shared folders replace your NAS, with a login for each person and previous versions of files."],
  backups: ["Set up backups", "A USB disk, a NAS or a server protects your data from fire, theft and ransomware."],
  alerts: ["Get notified about problems", "PPN can send alerts to your phone or by email."],
};

function Step({ step, done, note, children }: { step: SetupStep; done: boolean; note?: string; children: ComponentChildren }) {
  const [title, reason] = TEXTS[step];
  return (
    <li class={done ? "done" : undefined}>
      <div>
        <span class="tick">{done && <Icon name="check" />}</span>
        <span class="unseen">{done ? "Done: " : "To do: "}</span>
        <strong>{title}</strong>
        {!done && <p class="muted">{note ?? reason}</p>}
      </div>
      {!done && <div class="row">{children}</div>}
    </li>
  );
}

export function Checklist({ setup: { selftestFailed, hide }, done }: { setup: Setup; done: Done }) {
  const { own } = useMay();
  const testing = usePool().tasks.some(({ kind, finished }) => kind === "selftest" && !finished);
  const selftestNote = testing ? "The self-test is running." : selftestFailed ? "The last self-test did not pass." : undefined;
  const actions = (
    <>
      <span class="hint">
        {SETUP_STEPS.filter((step) => done[step]).length} of {SETUP_STEPS.length} done
      </span>
      {done.vm && (
        <Button small kind="quiet" label="Hide the checklist" onClick={hide}>
          Hide
        </Button>
      )}
    </>
  );
  return (
    <Card title="Set up your pool" actions={actions}>
      {!done.vm && <RestoreOffer />}
      <ol class="rows checklist" aria-label="Setup steps">
        <Step step="machine" done={done.machine} note={own ? undefined : "Ask the pool’s owner to add one."}>
          {own && <Button onClick={() => opened.set({ dialog: "invite", subject: "" })}>Add a machine</Button>}
        </Step>
        <Step step="selftest" done={done.selftest} note={selftestNote}>
          <Button onClick={() => opened.set({ dialog: "selftest", subject: "" })}>Open the self-test</Button>
        </Step>
        <Step step="vm" done={done.vm}>
          <LinkButton href={href("folders")}>Set up shared folders</LinkButton>
          <LinkButton href={href("new")}>New VM</LinkButton>
        </Step>
        <Step step="backups" done={done.backups}>
          <LinkButton href={href("backups")}>Choose a destination</LinkButton>
        </Step>
        <Step step="alerts" done={done.alerts}>
          <LinkButton href={href("settings", "alerts")}>Set up alerts</LinkButton>
        </Step>
      </ol>
    </Card>
  );
}
