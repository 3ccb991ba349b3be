import assert from "node:assert/strict";
import { test } from "node:test";
import { LINE_CHARACTERS_MAX, LineReader } from "../src/api/lines.ts";
import { seeded } from "./random.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const PIECES = ["a", "\n", "\r", '"', "\\", "{", "}", "ü", "語", "😀", "\u2028", "\ufeff", "\0", "<b>"];

function readInPieces(bytes: Uint8Array, below: (limit: number) => number): object[] {
  const reader = new LineReader();
  const read: object[] = [];
  for (let at = 0, size: number; at < bytes.length; at += size) {
    size = below(below(4) === 0 ? 200 : 5);
    read.push(...reader.push(bytes.subarray(at, at + size)));
  }
  return [...read, ...reader.end()];
}

test("objects arrive intact and in order, wherever the chunks end", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const below = seeded(seed);
    const text = () => Array.from({ length: below(12) }, () => PIECES[below(PIECES.length)]).join("");
    const sent = Array.from({ length: below(8) }, (_, index) => ({ index, [`k${text()}`]: text() }));
    const stream = sent.map((object) => JSON.stringify(object)).join(["\n", "\r\n", "\n\n"][below(3)]) + (below(2) === 0 ? "\n" : "");
    assert.deepEqual(readInPieces(encode(stream), below), sent, `seed ${seed}`);
  }
});

test("damaged bytes give objects or a SyntaxError, and nothing else", () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 500; seed++) {
    const below = seeded(seed);
    const bytes = encode('{"type":"vm-updated","vm":{"name":"wëb"}}\n{"type":"synced"}\n');
    for (let flips = 1 + below(3); flips > 0; flips--) bytes[below(bytes.length)] = below(256);
    try {
      assert.ok(readInPieces(bytes, below).every((line) => line.constructor === Object));
      outcomes.add("read");
    } catch (thrown) {
      assert.ok(thrown instanceof SyntaxError, `seed ${seed}`);
      outcomes.add("refused");
    }
  }
  assert.equal(outcomes.size, 2);
});

test("a stream that is cut within a line is an error", () => {
  const line = '{"vm":{"name":"web"}}';
  for (let length = 1; length < line.length; length++) {
    const reader = new LineReader();
    assert.deepEqual(reader.push(encode(line.slice(0, length))), []);
    assert.throws(() => reader.end(), SyntaxError);
  }
});

test("lines must be objects, and their length is limited", () => {
  for (const line of ["null", "3", "[]", '"text"']) assert.throws(() => new LineReader().push(encode(`${line}\n`)), /not a JSON object/);
  const reader = new LineReader();
  reader.push(encode("x".repeat(LINE_CHARACTERS_MAX)));
  assert.throws(() => reader.push(encode("x")), /too long/);
});
