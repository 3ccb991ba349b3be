import { command, path, request } from "../../api/client.ts";
import type { Answer, Finding } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { problemOfFinding } from "../../lib/problems.ts";
import { useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Dialog, ErrorNote, Icon, Loading, Note } from "../../ui/index.ts";
import { ProblemRow } from "../problems/ProblemRow.tsx";

function Passed({ findings }: { findings: Finding[] }) {
  return (
    <details>
      <summary>{count(findings.length, "check")} passed</summary>
      <ul class="rows fates">
        {findings.map(({ text }) => (
          <li key={text} class="good">
            <Icon name="check" />
            <div>{text}</div>
          </li>
        ))}
      </ul>
    </details>
  );
}

/** Shows the results of `ppn doctor`. For the machine that serves the web UI, this works even if ppn-node is not responding. */
export function ChecksDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const here = usePool().status?.name === node;
  const { data, error } = useLoad<Answer<"node_checks">>(node, (signal) =>
    here ? command("doctor", {}, undefined, signal) : request("GET", path`/v1/nodes/${node}/checks`, undefined, signal),
  );
  const of = (severity: Finding["severity"]) => data?.findings.filter((finding) => finding.severity === severity) ?? [];
  return (
    <Dialog title={`Checks for ${node}`} wide onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Checking" />}
      {data && of("problem").length === 0 && <Note tone="good">No problems found.</Note>}
      <ul class="rows" aria-label="Problems">
        {[...of("problem"), ...of("hint")].map((finding) => (
          <ProblemRow key={finding.text} problem={problemOfFinding(finding)} />
        ))}
      </ul>
      {of("ok").length > 0 && <Passed findings={of("ok")} />}
    </Dialog>
  );
}
