// The text for each code of src/services/problem/core/problems.def.
import type { Texts } from "../text.ts";
import { BACKUPS } from "./backups.ts";
import { DISKS } from "./disks.ts";
import { HARDWARE } from "./hardware.ts";
import { KEYS } from "./keys.ts";
import { MACHINES } from "./machines.ts";
import { NETWORK } from "./network.ts";
import { POOL } from "./pool.ts";
import { REPLICAS } from "./replicas.ts";
import { SYSTEM } from "./system.ts";
import { VMS } from "./vms.ts";

export const TEXTS: Texts = {
  ...MACHINES,
  ...KEYS,
  ...NETWORK,
  ...SYSTEM,
  ...HARDWARE,
  ...VMS,
  ...DISKS,
  ...REPLICAS,
  ...BACKUPS,
  ...POOL,
};
