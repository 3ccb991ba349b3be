// Converts the form for an alert channel into a request. Pure.

export const EMPTY_CHANNEL = {
  type: "ntfy",
  name: "",
  url: "",
  token: "",
  to: "",
  server: "",
  user: "",
  password: "",
  from: "",
  ca: "",
  minutes: "10",
  private: false,
  allowRented: false,
};

export const hasLogin = (form: typeof EMPTY_CHANNEL): boolean => form.type === "mail" && form.user.trim() !== "";

/** Which machines get the channel. A mail password needs consent, and the other channels are shared by default. */
export const audienceOf = (form: typeof EMPTY_CHANNEL): object =>
  hasLogin(form) ? { private: !form.allowRented, allow_rented: form.allowRented || undefined } : { private: form.private };

/** Port 465 uses implicit TLS. A server on any other port must offer STARTTLS. */
function mailUrl(server: string): string {
  if (/^smtps?:\/\//.test(server)) return server;
  const port = /:(\d+)$/.exec(server)?.[1];
  return `${port === "465" ? "smtps" : "smtp"}://${server}${port === undefined ? ":587" : ""}`;
}

export function channelOf(form: typeof EMPTY_CHANNEL): object {
  const common = { type: form.type, ca: form.ca.trim() ? form.ca : undefined, silent_after_s: Math.round(60 * Number(form.minutes)) };
  if (form.type !== "mail") return { ...common, url: form.url.trim(), secret: form.token.trim() || undefined };
  const [to, user] = [form.to.trim(), form.user.trim()];
  const from = form.from.trim() || (user.includes("@") ? user : to);
  return { ...common, url: mailUrl(form.server.trim()), to, from, user: user || undefined, secret: form.password.trim() || undefined };
}
