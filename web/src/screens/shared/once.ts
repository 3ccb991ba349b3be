// A request may have been carried out even though its response was lost. Retrying it with the same ID prevents it from running twice.
import { toError } from "../../api/client.ts";
import { newId } from "../../lib/id.ts";

const UNSURE = new Set(["offline", "timeout", "closed", "unreachable"]);

export class Once {
  private unsure: string | undefined;
  private fingerprint = "";

  /**
   * The ID is reused only after a lost response, because the daemon would otherwise repeat its earlier response. A request with a
   * different `fingerprint` also gets a new ID, because the daemon identifies a task only by its ID and would report the earlier
   * one.
   */
  async send<T>(work: (id: string, fresh: boolean) => Promise<T>, fingerprint = ""): Promise<T> {
    if (fingerprint !== this.fingerprint) this.unsure = undefined;
    this.fingerprint = fingerprint;
    const fresh = this.unsure === undefined;
    const id = (this.unsure ??= newId());
    try {
      const result = await work(id, fresh);
      this.unsure = undefined;
      return result;
    } catch (thrown) {
      if (!UNSURE.has(toError(thrown).code)) this.unsure = undefined;
      throw thrown;
    }
  }
}
