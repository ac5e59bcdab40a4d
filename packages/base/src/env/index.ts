// The Env interfaces (clock, network, storage, logging) and utilities for asynchronous code.
// Performs no I/O.

export { hostProblem } from '../host.ts'
export { addressText } from './address.ts'
export { checkOptions } from './check-options.ts'
export type { Clock, Timer } from './clock.ts'
export { Deadline } from './deadline.ts'
export type { Env } from './env.ts'
export {
  ConfigError,
  messageOf,
  NetworkError,
  type NetworkErrorCode,
  StorageError,
  type StorageErrorCode,
  TimeoutError,
} from './errors.ts'
export { lendChunk } from './lend-chunk.ts'
export { LocalNetwork } from './local-network.ts'
export { LogThrottle } from './log-throttle.ts'
export { type LogFields, type Logger, silentLogger } from './logger.ts'
export type { Address, ByteStream, Listener, Network, StreamHandlers } from './network.ts'
export { NextTurn } from './next-turn.ts'
export { Notifier } from './notifier.ts'
export {
  type ObjectRange,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreErrorCode,
  type WatchedFolder,
} from './object-store.ts'
export { once } from './once.ts'
export type { ProcessInfo } from './process.ts'
export type { Secrets } from './secrets.ts'
export { offerSimulatedClients, simulatedClient } from './simulation-hook.ts'
export { sleepOn } from './sleep.ts'
export type {
  CopyResult,
  DiskReads,
  Durability,
  Environment,
  EnvironmentOptions,
  Put,
  StorageEngine,
  ValuePart,
} from './storage.ts'
export { flushesEachCommit } from './storage.ts'
export { TaskScope } from './task-scope.ts'
export { beginsWithTls, tlsMismatchAlert } from './tls-mismatch.ts'
export { untilAborted, waitAtMost } from './waits.ts'
