/** A device with these troubles cannot open the page, so its user must read this beforehand. */
export function TunnelHints() {
  return (
    <p class="hint">
      If a device seems to have no internet access, turn WireGuard off and on again so that it looks up the pool’s address again. If Android
      cannot find pool.ppn, set Private DNS to Automatic in the Android settings.
    </p>
  );
}
