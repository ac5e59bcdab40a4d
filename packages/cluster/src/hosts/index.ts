// @klamm/cluster/hosts: runs one broker of a multi-host cluster.

export { readEnvironment } from './broker-environment.ts'
export { readBrokerFile } from './broker-file.ts'
export { type BrokerSettings, brokerSettings } from './broker-settings.ts'
export { startHostBroker } from './standalone-broker.ts'
