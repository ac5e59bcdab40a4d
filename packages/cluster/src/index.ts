// @klamm/cluster: a cluster of brokers in one process.

export type { BackupCredentials, BackupOptions } from '@klamm/node/config/backup-option'
export type { SchemaRegistryOptions } from '@klamm/node/config/registry-option'
export type { HealthPage } from '@klamm/node/metrics/routes'
export type { BrokerAddress } from './broker-address.ts'
export type { SocketFactory, SocketRequest } from './clients/process-socket.ts'
export { Cluster } from './cluster.ts'
export type { DiskCorruption } from './faults/corrupt-disk.ts'
export type { MemberExpiry } from './faults/expire-member.ts'
export type { Faults } from './faults/faults.ts'
export type { Fault, HitOptions } from './faults/injected-fault.ts'
export type {
  AnswerFault,
  CutClientsFault,
  FaultOptions,
  FaultRule,
  HoldFault,
  LimitVersionsFault,
  LinkFaultOptions,
  LoggedRequest,
  LogRequestsOptions,
  RequestMatchers,
} from './faults/rules.ts'
export {
  type DefaultBrokerOptions,
  defaultBroker,
  defaultClient,
} from './service/default-client.ts'
export type { ServiceHealth } from './service/member.ts'
export type { Probes } from './service/probes.ts'
export type { ClosableServer, CloseOnSignalOptions } from './service/process/close-options.ts'
export type { ReadyOptions, ServiceBroker, ServiceCloseOptions } from './service/service-broker.ts'
export { type BrokerOptions, startBroker } from './service/start-broker.ts'
export type { ClusterMode, ClusterSpec, Durability } from './spec.ts'
export { startCluster } from './start-cluster.ts'
