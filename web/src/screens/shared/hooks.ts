import { useEffect, useMemo, useState } from "preact/hooks";
import { followTask, request } from "../../api/client";
import type { Machine, Task } from "../../api/types";
import { Once } from "./once";

/** The fields of a form. `bind` gives the properties of a TextField. */
export function useForm<T extends object>(initial: T) {
  type Texts = { [K in keyof T]: string extends T[K] ? K : never }[keyof T];
  const [form, setForm] = useState(initial);
  const set = <K extends keyof T>(key: K) => (value: T[K]) => setForm((old) => ({ ...old, [key]: value }));
  const bind = (key: Texts) => ({ value: form[key] as string, onInput: set(key) as (value: string) => void });
  return { form, set, bind };
}

/** Is aborted when the component goes. */
export function useLifetime(): AbortSignal {
  const controller = useMemo(() => new AbortController(), []);
  useEffect(() => () => controller.abort(), []);
  return controller.signal;
}

/** Begins a task and follows it. The task outlasts the component; the connection does not, as a browser has only six. */
export function useTask() {
  const [task, setTask] = useState<Task>();
  const once = useMemo(() => new Once(), []);
  const signal = useLifetime();
  const run = async (url: string, body: object = {}): Promise<Task> => {
    try {
      const begun = await once.send((id) => request<{ task: Task }>("POST", url, { id, ...body }));
      return await followTask(begun.task, setTask, signal);
    } finally {
      setTask(undefined);
    }
  };
  return { task, run };
}

/** The options of a Select in which "" leaves the choice to PPN. */
export function machineOptions(machines: readonly Machine[], automatic: string): [string, string][] {
  return [["", automatic], ...machines.filter(({ state }) => state !== "left").map(({ name }): [string, string] => [name, name])];
}
