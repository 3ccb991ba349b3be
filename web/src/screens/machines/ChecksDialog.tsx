import { command } from "../../api/client";
import type { Finding } from "../../api/types";
import { count } from "../../lib/format";
import { useLoad } from "../../store/hooks";
import { Dialog, ErrorNote, Icon, Loading, Note, Prose } from "../../ui";

const LOOKS = { problem: ["bad", "warning"], hint: ["quiet", "info"], ok: ["good", "check"] } as const;

function Findings({ findings }: { findings: Finding[] }) {
  return (
    <ul class="rows fates">
      {findings.map(({ severity, text, fix }) => (
        <li key={text} class={LOOKS[severity][0]}>
          <Icon name={LOOKS[severity][1]} />
          <div><span class="unseen">{severity}: </span><Prose text={text} />{fix && <span class="hint"><Prose text={fix} /></span>}</div>
        </li>
      ))}
    </ul>
  );
}

/** ppn doctor, which sees only the machine that serves the page, and the pool. */
export function ChecksDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const { data, error } = useLoad(node, (signal) => command<{ findings: Finding[] }>("doctor", {}, undefined, signal));
  const of = (severity: Finding["severity"]) => data?.findings.filter((finding) => finding.severity === severity) ?? [];
  return (
    <Dialog title={`Checks of ${node}`} wide onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Checking" />}
      {data && of("problem").length === 0 && <Note tone="good">No problem was found.</Note>}
      <Findings findings={[...of("problem"), ...of("hint")]} />
      {of("ok").length > 0 && <details><summary>{count(of("ok").length, "check")} passed</summary><Findings findings={of("ok")} /></details>}
    </Dialog>
  );
}
