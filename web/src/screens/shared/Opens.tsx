import type { ComponentChildren, ComponentProps } from "preact";
import "./shared.css";
import { useState } from "preact/hooks";
import { Button } from "../../ui/index.ts";

type Props = Omit<ComponentProps<typeof Button>, "onClick"> & { dialog: (close: () => void) => ComponentChildren };

/** A button that opens a dialog. If work finishes after its dialog was closed, it does not close a dialog that was opened later. */
export function Opens({ dialog, ...button }: Props) {
  const [opening, setOpening] = useState<object>();
  const close = () => setOpening((present) => (present === opening ? undefined : present));
  return (
    <>
      <Button {...button} onClick={() => setOpening({})} />
      {opening && dialog(close)}
    </>
  );
}
