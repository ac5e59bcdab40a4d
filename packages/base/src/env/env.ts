// All external dependencies in one object. Broker code accesses clocks, sockets, disks and
// randomness only through this object, so a whole cluster can run in a simulator.

import type { BufferPool } from '../buffers.ts'
import type { Random } from '../random.ts'
import type { Clock } from './clock.ts'
import type { Logger } from './logger.ts'
import type { Network } from './network.ts'
import type { ObjectStore } from './object-store.ts'
import type { Secrets } from './secrets.ts'
import type { StorageEngine } from './storage.ts'

export interface Env {
  readonly clock: Clock
  /**
   * Used for jitter, election timeouts and ids. Seeded by the simulator, or otherwise by the OS.
   */
  readonly random: Random
  /** Cryptographic primitives for authentication. */
  readonly secrets: Secrets
  /** The client-facing network. */
  readonly network: Network
  /** The private inter-broker network. Accepts only `peer` addresses. */
  readonly peers: Network
  readonly storage: StorageEngine
  /** Where the cluster is backed up. Undefined without a backup. */
  readonly objects?: ObjectStore | undefined
  readonly log: Logger
  /** @private The source of a broker's large buffers. Without it, they are all garbage. */
  readonly buffers?: BufferPool | undefined
  /** @private The CPU time that this thread has used, in ms. Undefined in virtual time. */
  readonly cpuMs?: (() => number) | undefined
}
