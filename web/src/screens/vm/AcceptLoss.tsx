import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { toError } from "../../api/client.ts";
import { Checkbox } from "../../ui/index.ts";

interface AcceptLoss {
  /** Runs the request, whose body has to include `consent`. */
  attempt: <T>(request: (consent: { accept_damage?: true }) => Promise<T>) => Promise<T>;
  field: ComponentChildren;
}

/** Offers to continue without the damaged data, but only after an error has shown which data is affected. */
export function useAcceptLoss(): AcceptLoss {
  const [offered, setOffered] = useState(false);
  const [accepted, setAccepted] = useState(false);

  return {
    attempt: (request) =>
      request(accepted ? { accept_damage: true } : {}).catch((thrown: unknown) => {
        if (toError(thrown).code === "corrupt") setOffered(true);
        throw thrown;
      }),
    field: offered && (
      <Checkbox
        label="Accept the damage and continue"
        hint="Unreadable data is permanently replaced by older data or zeros. Check the files in the VM afterwards."
        checked={accepted}
        onChange={setAccepted}
      />
    ),
  };
}
