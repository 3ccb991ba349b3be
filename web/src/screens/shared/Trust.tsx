// Guides the user through trusting the pool's root certificate on this device.
import { useState } from "preact/hooks";
import { Select } from "../../ui/index.ts";
import "./shared.css";
import { type System, SYSTEMS, systemOf } from "./systems.ts";

/** `file` is the URL of the root certificate. */
export function Trust({ file }: { file: string }) {
  const [system, setSystem] = useState<System>(systemOf(navigator.userAgent, navigator.maxTouchPoints));
  const options = Object.entries(SYSTEMS).map(([key, { title }]): [string, string] => [key, title]);
  // Safari on iOS offers to install a profile only if it opens the file, and not if it downloads it.
  const download = system === "ios" && !file.startsWith("blob:") ? undefined : "ppn-root.crt";
  return (
    <>
      <Select label="System" value={system} options={options} onChange={(value) => setSystem(value as System)} />
      <ol class="numbered">
        <li>
          With WireGuard turned on,{" "}
          <a href={file} download={download}>
            download the root certificate
          </a>
          .
        </li>
        {!isSecureContext && system !== "ios" && (
          <li>
            Because this page does not use HTTPS yet, your browser may block the download or warn that it could have been tampered with.
            Choose Keep or “Download insecure file”. You will verify the file by its fingerprint in the following steps.
          </li>
        )}
        {SYSTEMS[system].steps.map((step) => (
          <li key={step}>{step}</li>
        ))}
        <li>
          Open <a href="https://pool.ppn/">https://pool.ppn</a>. If you still see a warning, restart the browser.
        </li>
      </ol>
    </>
  );
}
