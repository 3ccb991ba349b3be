import { ApiError, command, request, stream } from "../../api/client.ts";
import type { Answer, Line, Row, Vm } from "../../api/schema.ts";
import type { Step } from "../shared/AddImage.tsx";
import { checkedName } from "../shared/names.ts";
import { Once } from "../shared/once.ts";
import { demand, readKeys, type VmForm } from "./form.ts";

export const askPlacement = async (body: object, signal?: AbortSignal): Promise<Row[]> =>
  (await request<Answer<"placement">>("POST", "/v1/placement", body, signal)).nodes;

const stepOf = (label: string, percent: number | undefined): Step => ({ label, done: percent, total: percent ? 100 : 0 });

/** Call this before a download or an upload, which takes long and would be wasted if the VM were refused afterwards. */
export async function checkPlacement(body: object, transfer: "downloaded" | "uploaded"): Promise<void> {
  const [best] = await askPlacement(body);
  if (!best?.fits)
    throw new ApiError(
      "no_candidate",
      `No machine can run this VM right now, so nothing was ${transfer}. Choose a smaller size, or fix the problems listed for each machine.`,
    );
}

async function pullIfMissing(values: VmForm, onStep: (step: Step) => void, signal: AbortSignal): Promise<void> {
  const { images } = await request<Answer<"images">>("GET", "/v1/images");
  if (images.some(({ name }) => name === values.system)) return;
  await checkPlacement(demand(values, false), "downloaded");
  onStep({ label: `Downloading ${values.system}` });
  await command("image-pull", { name: values.system }, (text, percent) => onStep(stepOf(text, percent)), signal);
}

/** Creates at most one VM for a form, even if the form is submitted repeatedly. */
export class Creation {
  private readonly once = new Once();
  /** The hash is cached, because it differs each time and a repeated request must be identical. */
  private login: { password: string; answer: { password_hash?: string; ssh_keys: string[] } } | undefined;

  async send(values: VmForm, iso: boolean, onStep: (step: Step) => void, signal: AbortSignal): Promise<Vm> {
    checkedName(values.name);
    onStep({ label: "Contacting the pool" });
    const login = iso || values.windows ? {} : await this.loginFields(values);
    if (!iso) await pullIfMissing(values, onStep, signal);
    const onLine = ({ progress }: Line) => {
      if (progress) onStep(stepOf(progress.text || progress.stage, progress.percent));
    };
    return this.once.send(async (id, fresh) => {
      const { vm } = await stream<Line>("POST", "/v1/vms", { id, fresh, ...demand(values, iso), ...login }, onLine, signal);
      if (vm === undefined)
        throw new ApiError(
          "closed",
          "The connection was interrupted, but the VM may still start. You can submit the form again without creating a duplicate.",
        );
      return vm;
    });
  }

  private async loginFields({ password, keys, userData }: VmForm): Promise<object> {
    const typed = readKeys(keys);
    if (this.login?.password !== password) this.login = { password, answer: await command("login", { password }) };
    const { password_hash, ssh_keys } = this.login.answer;
    return { password_hash, ssh_keys: typed.length > 0 ? typed : ssh_keys, user_data: userData.trim() ? userData : undefined };
  }
}
