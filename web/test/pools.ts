import { firstEvents } from "../../tests/browser/stand-in/answers.ts";
import { makeScene, type Scene, type SceneName } from "../../tests/browser/stand-in/scenes.ts";
import type { PoolEvent } from "../src/api/schema.ts";
import { applyEvents, EMPTY_POOL, type Pool } from "../src/store/pool.ts";

/** Returns a scene of the stand-in as the web UI's state after the "synced" event. */
export function poolOf(name: SceneName, change: (scene: Scene) => void = () => undefined): Pool {
  const scene = makeScene(name);
  change(scene);
  return applyEvents(EMPTY_POOL, firstEvents(scene) as PoolEvent[]);
}

export function named<T extends { name: string }>(items: readonly T[], name: string): T {
  const item = items.find((other) => other.name === name);
  if (item === undefined) throw new Error(`no ${name}`);
  return item;
}
