// @klamm/cluster/hosts: one broker of a cluster on several hosts.

export { readEnvironment } from './broker-environment.ts'
export { readBrokerFile } from './broker-file.ts'
export { type BrokerSettings, brokerSettings } from './broker-settings.ts'
export { startHostBroker } from './standalone-broker.ts'
