import { command, path, request } from "../../api/client";
import type { Finding } from "../../api/types";
import { count } from "../../lib/format";
import { useLoad } from "../../store/hooks";
import { usePool } from "../../store/live";
import { Dialog, ErrorNote, Icon, Loading, Note, Prose } from "../../ui";

const LOOKS = { problem: ["bad", "warning"], hint: ["quiet", "info"], ok: ["good", "check"] } as const;

function Findings({ findings }: { findings: Finding[] }) {
  return (
    <ul class="rows fates">
      {findings.map(({ severity, text, fix, next, other }) => (
        <li key={text} class={LOOKS[severity][0]}>
          <Icon name={LOOKS[severity][1]} />
          <div>
            <span class="unseen">{severity}: </span><Prose text={text} />
            {(fix || next) && <span class="hint"><Prose text={fix} advice={{ next, other }} /></span>}
          </div>
        </li>
      ))}
    </ul>
  );
}

/** ppn doctor. Where the page is served, it also works while ppn-node does not answer. */
export function ChecksDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const here = usePool().status?.name === node;
  const { data, error } = useLoad<{ findings: Finding[] }>(node, (signal) => (here ? command("doctor", {}, undefined, signal) : request("GET", path`/v1/nodes/${node}/checks`, undefined, signal)));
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
