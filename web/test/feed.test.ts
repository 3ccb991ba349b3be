import assert from "node:assert/strict";
import { test } from "node:test";
import { readyFeed } from "../../tests/browser/stand-in/scenes.ts";
import { changesText, feedState, knownFirst, offerOf, proposed, sealedWarning, unwrapped } from "../src/screens/releases/feed.ts";
import { named, poolOf } from "./pools.ts";

const feed = readyFeed();
const failing = (code: string, state = "current") => ({ ...feed, state, error: { code, message: "" } });
const changes = (...names: string[]) => names.map((name) => ({ name, from: "1", to: "2" }));

test("a feed is green only if its last check was good, and it is still valid", () => {
  assert.equal(feedState({ ...feed, state: "current" }).tone, "good");
  assert.equal(feedState(failing("unreachable")).tone, "warn");
  assert.equal(feedState({ ...feed, state: "none" }).tone, "warn");
  assert.equal(feedState({ ...feed, state: "of-a-newer-version" }).tone, "quiet");
  assert.equal(feedState({ ...failing("forged"), checking: true }).word, "Checking");
});

test("a release is shown until it is approved, even after a later feed was refused", () => {
  const states = ["none", "unused", "current", "downloading", "ready", "withdrawn", "approved"];
  assert.deepEqual(
    states.filter((state) => offerOf({ ...feed, state }, true)),
    ["downloading", "ready", "withdrawn"],
  );
  assert.deepEqual(
    states.filter((state) => offerOf({ ...feed, state })),
    ["downloading", "ready"],
  );
  assert.equal(offerOf(failing("forged", "ready")), feed.release);
  assert.equal(offerOf(undefined), undefined);
});

test("an item of the notes becomes one line, and other lines stay", () => {
  assert.equal(
    unwrapped("* Apps:\n  - One\n    two\n    three.\n  - Four.\nRun:\n  this\n"),
    "* Apps:\n  - One two three.\n  - Four.\nRun:\n  this",
  );
});

test("the form proposes no key that no admin has signed", () => {
  assert.deepEqual(proposed(failing("unreachable")), { url: feed.url, key: feed.key });
  assert.deepEqual(proposed(failing("unconfirmed")), { url: "", key: "" });
});

test("the packages that an owner knows are named, and come first", () => {
  const all = changes("zlib1g", "qemu-utils", "curl", "linux-image-amd64", "qemu-system-x86", "ppn");
  assert.deepEqual(knownFirst(all), changes("ppn", "linux-image-amd64", "qemu-system-x86", "qemu-utils", "curl", "zlib1g"));
  assert.equal(changesText(all), "6 packages change, including PPN, the Linux kernel and QEMU");
  assert.equal(changesText(changes("ppn")), "1 package changes: PPN");
  assert.equal(changesText(changes("curl", "util-linux")), "2 packages change");
  assert.match(changesText([]), /^No package/);
  assert.match(changesText(undefined), /unknown/);
});

test("the owner is warned if one approval is not enough for sealed machines", () => {
  const withKeyOn = (name: string) =>
    poolOf("three", ({ machines }) => {
      named(machines, "attic").sealing = { state: "sealed", pinned: true, cause: "", fix: "" };
      named(machines, name).admin_key = true;
    }).machines;
  assert.equal(sealedWarning(poolOf("three").machines, undefined), undefined);
  assert.equal(sealedWarning(withKeyOn("attic"), undefined), undefined);
  assert.match(sealedWarning(withKeyOn("attic"), "Use another device.") ?? "", /cannot approve .* from here. Use another/);
  assert.match(sealedWarning(withKeyOn("office"), undefined) ?? "", /second approval/);
});
