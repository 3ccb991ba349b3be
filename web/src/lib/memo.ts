import type { VNode } from "preact";
import { useMemo } from "preact/hooks";

/** A component that is drawn again only when a property changes, for long lists. `draw` uses no hooks, and always gets the same properties. */
export function memo<P extends object>(draw: (props: P) => VNode): (props: P) => VNode {
  return (props) => useMemo(() => draw(props), Object.values(props));
}
