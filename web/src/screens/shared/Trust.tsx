// Leads through trusting the pool's root on the device that shows the page.
import { useState } from "preact/hooks";
import { Select } from "../../ui";
import "./shared.css";
import { type System, SYSTEMS, systemOf } from "./systems";

/** `file` is the address of the root's certificate. */
export function Trust({ file }: { file: string }) {
  const [system, setSystem] = useState<System>(systemOf(navigator.userAgent, navigator.maxTouchPoints));
  const options = Object.entries(SYSTEMS).map(([key, { title }]): [string, string] => [key, title]);
  // Safari on iOS offers a profile only for a file that it opens, and not for a download.
  const download = system === "ios" && !file.startsWith("blob:") ? undefined : "ppn-root.crt";
  return (
    <>
      <Select label="System" value={system} options={options} onChange={(value) => setSystem(value as System)} />
      <ol class="numbered">
        <li>
          With the tunnel on,{" "}
          <a href={file} download={download}>
            get the root certificate
          </a>
          .
        </li>
        {!isSecureContext && system !== "ios" && (
          <li>
            The browser may stop the file, as Chrome does with “Insecure download blocked”, and say that it may have been tampered with.
            That is because this page has no HTTPS yet. Choose Keep, or “Download insecure file”. The fingerprint then shows whether it is
            the right file.
          </li>
        )}
        {SYSTEMS[system].steps.map((step) => (
          <li key={step}>{step}</li>
        ))}
        <li>
          Open <a href="https://pool.ppn/">https://pool.ppn</a>. If the browser warns, start it again.
        </li>
      </ol>
    </>
  );
}
