// Replaces the daemon's messages with nonsense, to show that the web UI's behaviour does not depend on their text.
import type { Page } from "playwright-core";

export const NONSENSE = "Twas brillig";

const MESSAGES = [
  "message",
  "text",
  "plain_text",
  "title",
  "fix",
  "reason",
  "sentence",
  "unknown",
  "problem",
  "warning",
  "advice",
  "why",
  "cause",
  "detail",
  "state_detail",
  "progress",
  "note",
  "notes",
  "copy_warning",
];

/** Runs in the browser, because Playwright's own interception cannot change a stream. */
function garbleAnswers({ keys, nonsense }: { keys: string[]; nonsense: string }): void {
  const garbled = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(garbled) : typeof value === "string" && value !== "" ? nonsense : value;
  const reviver = (key: string, value: unknown) => (keys.includes(key) || key.endsWith("_note") ? garbled(value) : value);
  const garbledLine = (line: string) => (line.trim() === "" ? "" : `${JSON.stringify(JSON.parse(line, reviver))}\n`);
  const plainFetch = fetch;
  window.fetch = async (...call) => {
    const answer = await plainFetch(...call);
    // Notes on a machine or a VM are written by users, so they are left unchanged.
    if (!answer.body || !answer.headers.get("Content-Type")?.includes("json") || answer.url.endsWith("/notes")) return answer;
    const streams = answer.headers.get("Content-Type")?.includes("ndjson");
    let rest = "";
    const lines = new TransformStream<string, string>({
      transform(chunk, out) {
        const completeLines = streams ? (rest + chunk).split("\n") : [rest + chunk];
        rest = completeLines.pop() ?? "";
        out.enqueue(completeLines.map(garbledLine).join(""));
      },
      flush: (out) => out.enqueue(garbledLine(rest)),
    });
    return new Response(answer.body.pipeThrough(new TextDecoderStream()).pipeThrough(lines).pipeThrough(new TextEncoderStream()), answer);
  };
}

/** Call this before the tab loads the web UI. */
export async function speakNonsense(page: Page): Promise<void> {
  await page.addInitScript(garbleAnswers, { keys: MESSAGES, nonsense: NONSENSE });
}
