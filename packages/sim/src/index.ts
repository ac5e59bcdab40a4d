// A deterministic implementation of `Env`, with virtual time and a simulated network and disk. See
// world.ts.

export { SimClock, wallStartMs } from './clock.ts'
export { type DiskImage, type DiskOptions, defaultDisk, SimDisk, type StoredPut } from './disk.ts'
export { defaultLink, type LinkOptions, type Plane } from './links.ts'
export { type LogLevel, SimLogger } from './logger.ts'
export { type CrashKind, SimNetwork, type SimNetworkOptions } from './network.ts'
export { type ObjectChange, type ObjectFaults, SimObjectStore } from './object-store.ts'
export { Scheduler } from './scheduler.ts'
export { seededSecrets } from './secrets.ts'
export { SimStorage } from './storage.ts'
export { Trace, type TraceOptions } from './trace.ts'
export { SimNode, SimWorld, type SimWorldOptions } from './world.ts'
