// Broker configs for the autopilot, which adapts voters and replicas to the brokers that are
// running. Kafka has no such configs.

import type { ConfigTable } from '../definition.ts'

export const autopilotConfigs = {
  'klamm.autopilot.copy.bytes.per.second': {
    type: 'long',
    default: '52428800',
    min: 1024,
    update: 'clusterOnly',
    doc: 'Bytes per second at which a broker copies existing records for the autopilot.',
  },
  'klamm.autopilot.data.brokers': {
    type: 'int',
    default: '3',
    min: 1,
    update: 'clusterOnly',
    doc: 'With the autopilot, at most this many brokers store data. The others stand by.',
  },
  'klamm.autopilot.deploy.window.ms': {
    type: 'long',
    default: '9223372036854775807',
    min: 0,
    update: 'clusterOnly',
    doc: 'How long new brokers keep their standby replicas if the older brokers stay. By default they keep them. With 0, new brokers get none, and are ready without them.',
  },
  'klamm.autopilot.enable': {
    type: 'boolean',
    default: 'false',
    update: 'clusterOnly',
    doc: 'Whether the controller adapts voters and replicas as brokers come and go.',
  },
  'klamm.autopilot.expected.brokers': {
    type: 'int',
    default: '1',
    min: 1,
    update: 'clusterOnly',
    doc: 'With the autopilot, a new cluster creates its first topic once this many brokers serve, or three. Health reports fewer data brokers, unless the others have left.',
  },
  'klamm.autopilot.replace.after.ms': {
    type: 'long',
    default: '300000',
    min: 0,
    update: 'clusterOnly',
    doc: 'The autopilot replaces and forgets a broker that has been away for this long.',
  },
  'klamm.recovery.gap': {
    type: 'string',
    default: '',
    internal: true,
    update: 'clusterOnly',
    doc: 'The writes that a recovery from one disk may have lost. The recovery sets it, and health checks report it until it is deleted.',
  },
  'klamm.demotion.enable': {
    type: 'boolean',
    default: 'false',
    update: 'clusterOnly',
    doc: 'Whether a broker that is much slower than its peers leaves the in-sync sets and loses its leaderships until it has recovered. `startBroker` and `klamm broker` turn it on.',
  },
  'klamm.interrupted.job.hold.ms': {
    type: 'long',
    default: '600000',
    min: 0,
    max: 2 ** 40,
    update: 'clusterOnly',
    doc: 'How long a job that may have killed an instance waits at most for one that the cluster can lose. With 0, it runs on any instance at once.',
  },
} as const satisfies ConfigTable
