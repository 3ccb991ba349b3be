import { useLayoutEffect, useState } from "preact/hooks";

/** A value that components can watch. */
export class Cell<T> {
  private readonly watchers = new Set<() => void>();
  private current: T;

  constructor(current: T) {
    this.current = current;
  }

  get value(): T {
    return this.current;
  }

  set(value: T): void {
    if (value === this.current) return;
    this.current = value;
    for (const watcher of [...this.watchers]) watcher();
  }

  /** Returns a function that removes the watcher. */
  watch(watcher: () => void): () => void {
    this.watchers.add(watcher);
    return () => this.watchers.delete(watcher);
  }
}

export function useCell<T>(cell: Cell<T>): T {
  const [, setSeen] = useState(() => cell.value);
  useLayoutEffect(() => {
    const update = () => setSeen(() => cell.value);
    update();
    return cell.watch(update);
  }, [cell]);
  return cell.value;
}
