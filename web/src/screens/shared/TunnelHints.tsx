/** A device with these troubles cannot open the page, so its user must read this beforehand. */
export function TunnelHints() {
  return (
    <p class="hint">
      If a device seems to have no internet, switch WireGuard off and on: only then does it find the office’s new address. If Android does
      not find pool.ppn, set Private DNS to Automatic in its settings.
    </p>
  );
}
