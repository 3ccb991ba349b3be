// Decides which rows of a table are shown, and in what order. Pure.
import { search } from "../lib/search.ts";

/** The user's choices, which are kept in the URL: "q=web&sort=-machine&state=Running&tag=shop&tag=test". */
export interface View {
  query: string;
  /** A column's key, with "-" in front for descending order. If it is empty or unknown, the rows keep the order that they came in. */
  sort: string;
  /** The chosen values, by the filter's key. */
  chosen: ReadonlyMap<string, readonly string[]>;
}

export interface Sortable<T> {
  key: string;
  /** Rows without a value come last, in both directions. */
  sort?: (row: T) => string | number | undefined;
}

export interface Filter<T> {
  /** Its name in the URL, which must not be "q" or "sort". */
  key: string;
  title: string;
  /** A row is shown if its values include all the chosen ones. */
  values: (row: T) => readonly string[];
  /** Allows several values to be chosen at once. */
  many?: boolean;
}

export interface Rules<T> {
  columns: readonly Sortable<T>[];
  filters?: readonly Filter<T>[];
  /** The text that the search looks in. */
  text: (row: T) => string;
}

const collator = new Intl.Collator("en", { numeric: true });

export function parseView(text: string): View {
  const fields = new URLSearchParams(text);
  const chosen = new Map<string, string[]>();
  fields.forEach((value, key) => {
    if (key !== "q" && key !== "sort" && value !== "") chosen.set(key, [...new Set([...(chosen.get(key) ?? []), value])]);
  });

  return { query: fields.get("q") ?? "", sort: fields.get("sort") ?? "", chosen };
}

export function formatView({ query, sort, chosen }: View): string {
  const fields = [["q", query], ...[...chosen].flatMap(([key, values]) => values.map((value) => [key, value])), ["sort", sort]];
  return new URLSearchParams(fields.filter(([, value]) => value !== "")).toString();
}

export const chosenOf = (view: View, key: string): readonly string[] => view.chosen.get(key) ?? [];
export const choose = (view: View, key: string, values: readonly string[]): View => ({
  ...view,
  chosen: new Map(view.chosen).set(key, values),
});
export const unfiltered = ({ sort }: View): View => ({ query: "", sort, chosen: new Map() });

export const isFiltered = <T>(view: View, { filters = [] }: Rules<T>): boolean =>
  view.query.trim() !== "" || filters.some(({ key }) => chosenOf(view, key).length > 0);

export const directionOf = ({ sort }: View, key: string): "ascending" | "descending" | undefined =>
  sort === key ? "ascending" : sort === `-${key}` ? "descending" : undefined;

/** Each press of a column's heading goes one step further: ascending, descending, and then the list's own order again. */
export const sortedBy = (view: View, key: string): View => ({
  ...view,
  sort: view.sort === key ? `-${key}` : view.sort === `-${key}` ? "" : key,
});

/** The values that a filter offers. A chosen value stays when no row has it any more, so that the user sees why the list is empty. */
export const optionsOf = <T>(rows: readonly T[], filter: Filter<T>, view: View): string[] =>
  [...new Set([...rows.flatMap(filter.values), ...chosenOf(view, filter.key)])].sort(collator.compare);

function sorted<T>(rows: readonly T[], columns: Rules<T>["columns"], view: View): readonly T[] {
  const valueOf = columns.find(({ key }) => directionOf(view, key))?.sort;
  if (valueOf === undefined) return rows;

  const sign = view.sort.startsWith("-") ? -1 : 1;
  const compare = (a: string | number | undefined, b: typeof a) => {
    if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined);
    return sign * (typeof a === "number" && typeof b === "number" ? a - b : collator.compare(String(a), String(b)));
  };

  return rows
    .map((row) => ({ row, value: valueOf(row) }))
    .sort((a, b) => compare(a.value, b.value))
    .map(({ row }) => row);
}

/** Filters, searches and sorts. Rows with equal values keep their order. */
export function arrange<T>(rows: readonly T[], { columns, filters = [], text }: Rules<T>, view: View): readonly T[] {
  const passes = (row: T) => filters.every(({ key, values }) => chosenOf(view, key).every((value) => values(row).includes(value)));
  return sorted(search(rows.filter(passes), view.query, text), columns, view);
}
