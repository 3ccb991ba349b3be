// The list of teams, each team's screen, and the dialogs that add, change and remove a team.
import { path, request } from "../../api/client.ts";
import type { Answer, Team, Vm } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { go, href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, FormDialog, Note, Page } from "../../ui/index.ts";
import { Asking } from "../app/Parts.tsx";
import { useApp } from "../app/useApp.ts";
import { isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import { Links, Permissions, Uses } from "./Grants.tsx";
import { AccessForm, appsOf } from "./PersonForm.tsx";

function TeamFolders({ vm, team }: { vm: Vm; team: Team }) {
  const app = useApp(vm, true);
  const outdated = app.status && !app.status.actions.some(({ fields }) => fields?.some(({ teams }) => teams));
  return (
    <Card title={displayName(vm)}>
      {vm.state !== "running" && <p class="muted">{vm.name} is not running.</p>}
      <Asking app={app} />
      {outdated && (
        <Note>
          To give folders to a team, first upgrade <a href={href("vms", vm.id)}>{vm.name}</a>.
        </Note>
      )}
      <Permissions app={app} grantee={team} />
    </Card>
  );
}

function RemoveTeam({ team, onRemoved, onClose }: { team: Team; onRemoved: () => void; onClose: () => void }) {
  const remove = () => request("DELETE", path`/v1/teams/${team.id}`).then(onRemoved);
  return (
    <FormDialog title={`Remove ${team.name}`} action="Remove" danger onClose={onClose} onSubmit={remove}>
      <p>
        Its members lose the access that this team gave them: to VMs and PCs immediately, and to folders within a minute. No people or files
        are deleted.
      </p>
    </FormDialog>
  );
}

export function TeamScreen({ team, reload }: { team: Team; reload: () => void }) {
  const { own } = useMay();
  const shares = appsOf(team.vms, usePool().vms).filter(isShare);
  const save = (body: object) => request("POST", path`/v1/teams/${team.id}`, body).then(reload);
  const change = (close: () => void) => <AccessForm noun="team" draft={team} onSave={save} onClose={close} />;
  const remove = (close: () => void) => <RemoveTeam team={team} onRemoved={() => go("people")} onClose={close} />;
  const actions = (
    <>
      <Opens label={`Change ${team.name}`} dialog={change}>
        Change
      </Opens>
      <Opens kind="quiet" icon="trash" label={`Remove ${team.name}`} dialog={remove}>
        Remove
      </Opens>
    </>
  );
  return (
    <Page
      title={`Team ${team.name}`}
      back={["People", href("people")]}
      lead={<Uses vms={team.vms} pcs={team.pcs} />}
      actions={own && actions}
    >
      <div class="columns">
        {own && shares.map((vm) => <TeamFolders key={vm.id} vm={vm} team={team} />)}
        <Card title="Members">
          <p>{team.members.length > 0 ? <Links to={team.members} /> : "This team has no members yet."}</p>
          <p class="hint">You choose someone’s teams when you add or change that person.</p>
        </Card>
      </div>
    </Page>
  );
}

/** `proposed` has the VMs that are preselected for a new team. */
export function Teams({ teams, proposed, reload }: { teams: Team[]; proposed: Vm[]; reload: () => void }) {
  const draft = { name: "", pcs: [], vms: proposed.map(({ id, name }) => ({ id, name, operate: false })) };
  const save = async (body: object) => {
    const { team } = await request<Answer<"team_add">>("POST", "/v1/teams", body);
    reload();
    go("people", team.id);
  };
  const add = (
    <Opens small icon="plus" dialog={(close) => <AccessForm noun="team" draft={draft} onSave={save} onClose={close} />}>
      Add a team
    </Opens>
  );
  return (
    <Card title="Teams" actions={useMay().own && add}>
      {teams.length === 0 ? (
        <p class="muted">Give folders and VMs to a team, and each of its members gets that access.</p>
      ) : (
        <ul class="rows">
          {teams.map(({ id, name, vms, pcs, members }) => (
            <li key={id}>
              <div>
                <a href={href("people", id)}>{name}</a>
                <span class="hint">
                  <Uses vms={vms} pcs={pcs} />
                </span>
              </div>
              <span class="hint">{count(members.length, "member")}</span>
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}
