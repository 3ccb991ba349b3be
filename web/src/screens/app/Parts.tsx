// The facts, entries, jobs and problems of any app.
import type { ComponentChildren } from "preact";
import type { AppAction } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { Button, ErrorNote, Facts, Icon, Loading, Meter, Note } from "../../ui/index.ts";
import { ActionButton, ActionsOf } from "./Actions.tsx";
import "./app.css";
import { JobRow } from "./Jobs.tsx";
import { type Entry, factOf, factRows, factsLine, factText, labelOf, type Part, permissionsLine } from "./status.ts";
import type { App } from "./useApp.ts";
import { alarmsOf } from "./versions.ts";

/** Explains why the app's status is missing or out of date. */
export function Asking({ app: { vm, status, error, reload, unlock } }: { app: App }) {
  if (vm.state !== "running") return null;
  if (error === undefined) return status ? null : <Loading text={`Contacting ${displayName(vm)}`} />;
  if (error.code === "signature") {
    const button = (
      <Button small icon="lock" onClick={unlock}>
        Use the passkey
      </Button>
    );
    return (
      <Note>
        {status ? "To see what has changed in" : "To see the contents of"} {vm.name}, confirm your identity. {button}
      </Note>
    );
  }
  if (error.code === "busy") return <Note>The app is busy. Its details will be updated here when it is ready.</Note>;
  if (vm.health === "starting") return <Note>{vm.name} is starting. Details will appear here when it is ready.</Note>;
  return (
    <>
      <ErrorNote error={error} />
      <div class="row">
        <Button small onClick={reload}>
          Try again
        </Button>
      </div>
    </>
  );
}

/** A user who may not read the app's status still sees the problems that the guest reports to the pool. */
export function AppProblems({ app }: { app: App }) {
  const detailed = app.status?.problems ?? [];
  const reported = (app.vm.app_problems ?? []).filter(({ code }) => !detailed.some((one) => one.code === code));
  const problems: typeof detailed = [...detailed, ...reported];
  // An alarm's steps come with the app's status, which cannot be read without the passkey.
  const stepsHidden = app.error?.code === "signature" && alarmsOf(app.status).length === 0;
  return (
    <>
      {problems.map((problem, at) => {
        const action = app.status?.actions.find(({ name, entry }) => name === problem.action && !entry);
        return (
          <Note key={`${problem.code} ${at}`} tone={problem.severity === "error" ? "bad" : "warn"}>
            {capital(problem.message) || `${app.vm.name} reports the problem ${problem.code}.`}{" "}
            {action && <ActionButton app={app} action={action} />}
            {problem.code === "mass-change" && stepsHidden && (
              <Button small kind="primary" icon="lock" onClick={app.unlock}>
                Respond to the alarm
              </Button>
            )}
            {problem.code === "login-suspended" && <a href={href("people")}>Resume it under People</a>}
          </Note>
        );
      })}
    </>
  );
}

export function EntryName({ entry, children }: { entry: Entry; children?: ComponentChildren }) {
  return (
    <div class="entry">
      {["folder", "home", "removed"].includes(entry.kind) && <Icon name="folder" />}
      <div>
        <strong>
          <bdi>{entry.name}</bdi>
        </strong>
        {children}
      </div>
    </div>
  );
}

/** An entry’s facts. A size and a quota are shown together, as a meter. */
export function EntryFacts({ entry }: { entry: Entry }) {
  const [size, quota] = [factOf(entry, "size"), factOf(entry, "quota")];
  if (!size || !quota) return <span class="hint">{factsLine(entry.facts)}</span>;

  const state = factOf(entry, "quota-full") ?? factOf(entry, "quota-locked");
  const text = `${factText(size)} of ${factText(quota)}`;
  return (
    <>
      <span class="hint">{factsLine(entry.facts?.filter((fact) => ![size, quota, state].includes(fact)))}</span>
      <Meter label={labelOf(size)} value={Number(size.value)} max={Number(quota.value)} text={text} tone={state && "bad"} />
      {state && <span class="hint toned bad">{state.value}.</span>}
    </>
  );
}

export function Entries({ app, entries }: { app: App; entries: Entry[] }) {
  const people = app.status?.people ?? [];
  const who = (entry: Entry) => {
    if (entry.person) return people.find(({ id }) => id === entry.person)?.name;
    return (
      entry.kind !== "removed" &&
      entry.kind !== "home" &&
      (entry.rights ?? entry.everyone) &&
      permissionsLine(entry, people, app.status?.teams)
    );
  };
  if (entries.length === 0) return null;
  return (
    <ul class="rows">
      {entries.map((entry) => (
        <li key={`${entry.kind} ${entry.name}`}>
          <EntryName entry={entry}>
            <span class="hint">{who(entry)}</span>
            <EntryFacts entry={entry} />
          </EntryName>
          <div class="row">
            <ActionsOf app={app} subject={entry} />
          </div>
        </li>
      ))}
    </ul>
  );
}

export function Buttons({ app, actions }: { app: App; actions: AppAction[] }) {
  const harmlessFirst = [...actions.filter(({ danger }) => !danger), ...actions.filter(({ danger }) => danger)];
  return (
    <>
      {harmlessFirst.map((action) => (
        <ActionButton key={action.name} app={app} action={action} />
      ))}
    </>
  );
}

/** Renders a part without its actions, because each card positions those differently. */
export function Contents({ app, part: { facts, entries, jobs } }: { app: App; part: Part }) {
  return (
    <>
      {facts.length > 0 && <Facts rows={factRows(facts)} />}
      <Entries app={app} entries={entries} />
      {jobs.length > 0 && (
        <ul class="rows">
          {jobs.map((job) => (
            <JobRow key={job.name} app={app} job={job} />
          ))}
        </ul>
      )}
    </>
  );
}
