// The API's types, which scripts/types.ts generates from docs/reference/openapi.yaml. This file only adds names for them.
import type * as api from "#openapi";

export type * from "#openapi";

type Content<Id extends keyof api.operations> = api.operations[Id]["responses"] extends { 200: { content: infer Types } } ? Types : never;

/** The JSON of a successful response to the operation with this `operationId`. */
export type Answer<Id extends keyof api.operations> = Content<Id> extends { "application/json": infer Body } ? Body : never;

/** Makes optional fields required, for a route or a situation in which they are always present. */
export type Having<T, Key extends keyof T> = T & Required<Pick<T, Key>>;

// The browser has global types named Error, Node and Event.
export type Failure = api.Error;
export type Machine = api.Node;
export type PoolEvent = api.Event;

/** The web UI sets `replica_down` while the replica's machine is down. */
export type Vm = api.Vm & { replica_down?: boolean };

export type Os = NonNullable<Machine["os"]>;
export type DiskUsage = NonNullable<Vm["disk_usage"]>;
export type UsbDevice = NonNullable<Vm["usb_devices"]>[number];
export type PluggedDevice = Answer<"usb_devices">["devices"][number];
export type Device = Answer<"devices">["devices"][number];
export type Via = api.HistoryEntry["via"];

export type Keyboard = Answer<"keyboard">;
export type Stroke = Keyboard["keys"][string][number];

export type Sealing = Answer<"sealing">;
export type Seal = Omit<Sealing["machines"][number], "id" | "name">;

export type SelftestStep = api.Selftest["steps"][number];
export type SelftestMachine = api.Selftest["machines"][number];

export type Upgrade = Answer<"upgrade">;
export type Feed = NonNullable<Upgrade["feed"]>;
export type FeedRelease = NonNullable<Feed["release"]>;
export type PackageChange = NonNullable<FeedRelease["changes"]>[number];

export type MachineFigures = Answer<"figures">["nodes"][number];
export type VmFigures = Answer<"figures">["vms"][number];
export type Updates = NonNullable<MachineFigures["updates"]>;
export type Day = Answer<"node_figures">;

/** The latest figures of a machine or a VM. */
export type Latest = api.Figures & Partial<MachineFigures> & Partial<VmFigures>;
