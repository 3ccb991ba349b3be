import { useEffect, useMemo, useState } from "preact/hooks";
import { followTask, request } from "../../api/client.ts";
import type { Answer, Machine, Task } from "../../api/schema.ts";
import { go } from "../../lib/route.ts";
import { isRented } from "../../lib/states.ts";
import { pool } from "../../store/live.ts";
import { Once } from "./once.ts";

/** Holds the values of a form. `bind` returns the properties for a TextField. */
export function useForm<T extends object>(initial: T) {
  type Texts = { [K in keyof T]: string extends T[K] ? K : never }[keyof T];
  const [form, setForm] = useState(initial);
  const set =
    <K extends keyof T>(key: K) =>
    (value: T[K]) =>
      setForm((old) => ({ ...old, [key]: value }));
  const bind = (key: Texts) => ({ value: form[key] as string, onInput: set(key) as (value: string) => void });
  return { form, set, bind };
}

/** Returns a signal that is aborted when the component is unmounted. */
export function useLifetime(): AbortSignal {
  const controller = useMemo(() => new AbortController(), []);
  useEffect(() => () => controller.abort(), []);
  return controller.signal;
}

/** Resolves when the pool's events report that the task has finished. */
function endOf({ id }: Task): Promise<Task> {
  return new Promise((resolve) => {
    const check = () => {
      const ended = pool.value.tasks.find((task) => task.id === id && task.finished);
      if (ended === undefined) return;
      stop();
      resolve(ended);
    };
    const stop = pool.watch(check);
    check();
  });
}

/**
 * Starts a task and follows it. If the component is unmounted, the task continues but its connection is closed, because a browser
 * allows only six. `leadTo` navigates to a screen, unless the user has closed the dialog in the meantime.
 */
export function useTask() {
  const [task, setTask] = useState<Task>();
  const once = useMemo(() => new Once(), []);
  const signal = useLifetime();
  const run = async (url: string, body: object = {}): Promise<Task> => {
    try {
      const begun = await once.send((id) => request<Answer<"task">>("POST", url, { id, ...body }), JSON.stringify([url, body]));
      return await followTask(begun.task, setTask, signal).catch(async (thrown: unknown) => {
        if (!signal.aborted) throw thrown;
        return followTask(await endOf(begun.task));
      });
    } finally {
      setTask(undefined);
    }
  };
  const leadTo = (...route: string[]) => {
    if (!signal.aborted) go(...route);
  };
  return { task, run, leadTo };
}

/** Returns the options for selecting a machine. The empty value lets PPN choose. */
export function machineOptions(machines: readonly Machine[], automatic: string): [string, string][] {
  return [
    ["", automatic],
    ...machines
      .filter(({ state }) => state !== "left")
      .map((machine): [string, string] => [machine.name, isRented(machine) ? `${machine.name} (rented)` : machine.name]),
  ];
}
