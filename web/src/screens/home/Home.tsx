import { href } from "../../lib/route.ts";
import type { Tone } from "../../lib/states.ts";
import { useGet, useNow, useTick } from "../../store/hooks.ts";
import { useLink, usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Icon, type IconName, LinkButton } from "../../ui/index.ts";
import { ProblemList } from "../problems/ProblemList.tsx";
import { Releases } from "../releases/Releases.tsx";
import { Checklist } from "./Checklist.tsx";
import { EncryptionOffer } from "./EncryptionOffer.tsx";
import { PoolMap } from "./PoolMap.tsx";
import { allRisks } from "./risks.ts";
import { repeatsStep } from "./setup.ts";
import { ownersVms, poolStatus, summary } from "./status.ts";
import { useSetup } from "./useSetup.ts";
import "./home.css";

const ICONS: Record<Tone, IconName> = { good: "check", busy: "info", quiet: "info", warn: "warning", bad: "warning" };
/** The daemon reports other machines' pending updates only for five minutes after a request for the metrics. */
const METRICS_EVERY_MS = 240_000;

function Status() {
  const pool = usePool();
  const now = useNow();
  const { operate } = useMay();
  const { tone, title, text } = poolStatus(pool, useLink().state === "live");
  return (
    <header class={`verdict ${tone}`}>
      <span class="emblem">
        <Icon name={ICONS[tone]} />
      </span>
      <div>
        <div aria-live="polite">
          <h1>{title}</h1>
          {text && <p class="because">{text}</p>}
        </div>
        <ul class="summary">
          {summary(pool, now).map((part) => (
            <li key={part}>{part}</li>
          ))}
        </ul>
      </div>
      {operate && (
        <LinkButton icon="undo" href={href("recover")}>
          Recover something
        </LinkButton>
      )}
    </header>
  );
}

export function Home() {
  const pool = usePool();
  const setup = useSetup();
  useGet("/v1/figures", [useTick(METRICS_EVERY_MS)]);

  const risks = allRisks(pool).filter((risk) => !setup || !repeatsStep(risk, setup.done));
  const checklist = setup?.done && <Checklist key="checklist" setup={setup} done={setup.done} />;
  const problems = <ProblemList key="problems" problems={risks} />;
  // An empty pool leads with the checklist, so that the offer to restore a lost pool is on a phone's first screen.
  const setupFirst = ownersVms(pool).length === 0 && pool.joins.length === 0 && risks.every(({ severity }) => severity !== "error");
  return (
    <div class="page">
      <Status />
      {setupFirst ? [checklist, problems] : [problems, checklist]}
      <EncryptionOffer />
      <Releases onlyNews />
      <PoolMap />
    </div>
  );
}
