// Applies the current recipe to shared folders that an earlier release set up.
import { useState } from "preact/hooks";
import { commandWithNotes } from "../../api/client.ts";
import { useAction } from "../../store/hooks.ts";
import { Button, Card, ErrorNote, Progress, toast } from "../../ui/index.ts";
import { explain } from "../new/recipes.ts";
import { FOLDERS_RECIPE } from "../shared/apps.ts";
import { useLifetime } from "../shared/hooks.ts";
import { upgradeGains } from "./status.ts";
import type { App } from "./useApp.ts";

export function Upgrade({ app }: { app: App }) {
  const [step, setStep] = useState("Contacting the pool");
  const { busy, error, run } = useAction();
  const signal = useLifetime();
  const upgrade = () =>
    run(async () => {
      await commandWithNotes("up", { recipe: FOLDERS_RECIPE, name: app.vm.name }, setStep, signal).finally(app.reload);
      toast("The shared folders were upgraded.");
    });

  const gains = app.status ? upgradeGains(app.status) : [];
  // The app reports its new features before the setup has finished, so keep the card while it shows progress or an error.
  if (!busy && !error && gains.length === 0) return null;
  const failure = error && explain(error);
  return (
    <Card title="An upgrade is available">
      <p>
        {gains.length > 0 && `It adds ${gains.join(", as well as ")}. `}Your files, previous versions, permissions and passwords are kept,
        and people can keep working.
      </p>
      <p class="hint">This needs internet access, and installs the recipe included with PPN in place of any customised copy.</p>
      {busy && <Progress label={step} />}
      <ErrorNote error={failure?.error} />
      {failure?.guest && (
        <pre class="guest-said" tabIndex={0}>
          {failure.guest}
        </pre>
      )}
      <div class="row">
        <Button kind="primary" busy={busy} onClick={() => void upgrade()}>
          Upgrade the shared folders
        </Button>
      </div>
    </Card>
  );
}
