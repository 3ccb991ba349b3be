// What an admission or an invite says about the owner of a new machine. Pure.

/** "office" is the default, with which the daemon accepts only a machine in the office. */
export type Whose = "office" | "own" | "rented";

export const inviteTerms = (whose: Whose, relay = false) =>
  ({ office: {}, own: { own: true }, rented: { rights: relay ? "host,relay,rented" : "host,rented" } })[whose];

/** Without a choice, no permissions are sent, so that a preselected answer never counts as the owner's. */
export const admissionTerms = (chosen: "own" | "rented" | "") =>
  chosen === "" ? {} : { rights: chosen === "own" ? "host,operate" : "host,rented" };
