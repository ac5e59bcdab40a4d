// The entry point of @klamm/broker.

export { PooledCleaner } from './compaction/pooled-cleaner.ts'
export { offsetsTopic } from './coordinator/group/group-config.ts'
export { type BackupComparison, gapText } from './disaster/core/gap.ts'
export type { RecoveryHost } from './disaster/live-recovery.ts'
export { Recovery, type RecoveryReport } from './disaster/recovery.ts'
export {
  type CheckOptions,
  checkDataDirectory,
  type DirectoryProblem,
  type DirectoryReport,
} from './inspect/check.ts'
export { type DumpedBatch, type DumpOptions, dumpLog } from './inspect/dump.ts'
export { StoredData } from './inspect/stored-data.ts'
export type { Resumption, UserCredential } from './metadata/index.ts'
export type * from './metrics/report.ts'
export type { CertificateReport } from './metrics/report.ts'
export type { ApiTimes } from './metrics/request-meter.ts'
export type { TopicCounts } from './metrics/topic-traffic.ts'
export type { ResponseChunks } from './network/connection.ts'
export type { PeerProbe, ProbePeers } from './quorum/peer-states.ts'
export type { StoredBrokers } from './quorum/stored-brokers.ts'
export { runRecordTask } from './records/record-tasks.ts'
export { PooledRecordWorker } from './records/record-worker.ts'
export type { ClientConnection, ClientRequest, Interceptor } from './request/interception.ts'
export type { CheckToken, TokenChecks } from './security/authentication/exchanges.ts'
export { newUsers } from './security/authentication/new-users.ts'
export { type BackupClosed, type BackupCloseStep, Broker, openBroker } from './server/broker.ts'
export type { BrokerOptions, ListenerOptions } from './server/broker-options.ts'
export type { LeftBehind } from './server/departure.ts'
export type { ReplicaWork } from './server/time-skips.ts'
export { corruptFile, corruptValues } from './storage/engine/corrupt.ts'
export { openLmdbEngine } from './storage/engine/lmdb-engine.ts'
export { MemoryEngine } from './storage/engine/memory-engine.ts'
export type { DirectoryFacts } from './storage/meta-store.ts'
export { storedIdentity, storeIdentity } from './storage/meta-store.ts'
export { CorruptIndexError } from './storage/segments/corrupt-index-error.ts'
export { openSegmentStore } from './storage/segments/segment-store.ts'
