// Shows an app's addresses to the owner or to a person.
import { useState } from "preact/hooks";
import { Copy, Facts, Select } from "../../ui/index.ts";
import { isShare, isWebAddress } from "../shared/apps.ts";
import { type System, systemOf, SYSTEMS } from "../shared/systems.ts";
import { type Hosts, lanFault, officeHosts, type Reachable, sameHost, SHARE_STEPS, shareAddress, whyNoOffice } from "./office.ts";
import type { Fact } from "./status.ts";

const SYSTEM_OPTIONS = Object.entries(SYSTEMS).map(([key, { title }]) => [key as System, title] as const);

interface Props {
  vm: Reachable;
  /** The address at which the SMB port of the shared folders is published. */
  published?: string;
  facts?: Fact[];
}

function Steps({ system, hosts }: { system: System; hosts: Hosts }) {
  const [first, ...rest] = SHARE_STEPS[system];
  return (
    <ol class="numbered">
      <li>
        {first} <Copy text={shareAddress(system, hosts)} what="the address" />
      </li>
      {rest.map((step) => (
        <li key={step}>{step}</li>
      ))}
    </ol>
  );
}

function ShareAddress({ vm, published, facts }: Props) {
  const [system, setSystem] = useState(systemOf(navigator.userAgent, navigator.maxTouchPoints));
  const office = officeHosts(vm, published, facts);
  // Windows treats a name that contains a dot as an internet address, and Microsoft Office then blocks macros.
  const remote = { ...sameHost(`${vm.name}.ppn`), windows: vm.name };
  // Always include the Windows address, because the owner often reads it out from a phone to someone at a PC.
  const addresses = office && [...new Set([shareAddress("windows", office), shareAddress(system, sameHost(office.address))])];
  return (
    <>
      <Facts
        rows={[
          [
            "In the office",
            addresses ? (
              <div class="row">
                {addresses.map((text) => (
                  <Copy key={text} text={text} what={text} />
                ))}
              </div>
            ) : (
              <span class={lanFault(vm) ? "toned bad" : "muted"}>{whyNoOffice(vm)}</span>
            ),
          ],
          [
            "Remote access",
            <>
              <Copy text={shareAddress(system, remote)} what="the remote address" />
              <span class="hint">Requires a device with WireGuard turned on.</span>
            </>,
          ],
        ]}
      />
      <details class="more">
        <summary>Steps for Windows, macOS and phones</summary>
        <div class="stack">
          <Select label="Steps for" value={system} options={SYSTEM_OPTIONS} onChange={setSystem} />
          <p class="hint">{office ? "Outside the office, use the remote access address instead." : "Turn on WireGuard first."}</p>
          <Steps system={system} hosts={office ?? remote} />
        </div>
      </details>
    </>
  );
}

export function AppAddress(props: Props) {
  const { vm } = props;
  if (isShare(vm)) return <ShareAddress {...props} />;
  const url = vm.app_url || `${vm.name}.ppn`;
  const office = officeHosts(vm, undefined);
  const link = isWebAddress(url) ? (
    <a href={url} target="_blank" rel="noreferrer">
      {url}
    </a>
  ) : (
    <Copy text={url} what="the address" />
  );
  return (
    <Facts
      rows={[
        ["In the office", office ? <Copy text={office.address} what="the office address" /> : lanFault(vm)],
        [
          "Anywhere",
          <>
            {link}
            <span class="hint">Requires a device with WireGuard turned on.</span>
          </>,
        ],
      ]}
    />
  );
}
