import { useRef, useState } from "preact/hooks";
import { Button } from "./Button.tsx";

/** A command or an address, with a button that copies it. */
export function Copy({ text, what }: { text: string; what: string }) {
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState(false);
  const copy = () => {
    if (code.current) getSelection()?.selectAllChildren(code.current);
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- pool.ppn is plain http, which has no navigator.clipboard
    setCopied(document.execCommand("copy"));
    setTimeout(() => setCopied(false), 2000);
  };
  return (
    <span class="copy">
      <code ref={code}>{text}</code>
      <Button kind="quiet" small icon={copied ? "check" : "copy"} label={copied ? "Copied" : `Copy ${what}`} onClick={copy} />
    </span>
  );
}
