// The entry point of @klamm/broker.

export { Broker, openBroker } from './broker.ts'
export type { BrokerOptions, ListenerOptions } from './broker-options.ts'
export { PooledCleaner } from './compaction/pooled-cleaner.ts'
export { shardPartition } from './coordinator/shard/placement.ts'
export {
  type CheckOptions,
  checkDataDirectory,
  type DirectoryProblem,
  type DirectoryReport,
} from './examine/check.ts'
export { type DumpedBatch, type DumpOptions, dumpLog } from './examine/dump.ts'
export { offsetsTopic } from './group-config.ts'
export { peerListener, type UserCredential } from './metadata/index.ts'
export type { Intercept, Interception } from './network/interception.ts'
export type * from './observe/report.ts'
export type { ApiTimes } from './observe/request-meter.ts'
export type { TopicCounts } from './observe/topic-traffic.ts'
export { runRecordTask } from './records/record-tasks.ts'
export { PooledRecordWorker } from './records/record-worker.ts'
export type { CheckToken } from './security/exchanges.ts'
export { newUsers } from './security/new-users.ts'
export { openLmdbEngine } from './storage/lmdb-engine.ts'
export { MemoryEngine } from './storage/memory-engine.ts'
export { openSegmentStore } from './storage/segment-store.ts'
