// Builds the report of an idle, healthy broker, with the overrides that a test specifies.

import type { NodeState } from '../health.ts'
import type { NodeReport } from '../node-report.ts'

type Changes = Partial<Omit<NodeReport, 'cluster'>> & {
  readonly cluster?: Partial<NodeReport['cluster']>
}

const none = { count: 0, examples: [] }

export function reportWith({ cluster, ...changes }: Changes): NodeReport {
  return {
    brokerId: 1,
    clusterId: 'test',
    isRegistered: true,
    isServing: true,
    isActiveController: false,
    topics: [],
    requests: { client: [], peer: [], boundsMs: [1, 10] },
    connections: { client: 0, peer: 0, throttledMs: 0 },
    replicas: [],
    groups: [],
    schedules: [],
    sharePartitions: [],
    jobStores: [],
    memory: { budgetBytes: 0, refusals: {} },
    clockSkews: [],
    demoted: [],
    notices: [],
    certificates: [],
    quorum: {
      role: 'follower',
      epoch: 1,
      leaderId: 1,
      votedFor: -1,
      highWatermark: 0,
      logEndOffset: 0,
      commitLatencyMs: { average: 0, max: 0 },
      appendRate: 0,
      fetchRate: 0,
    },
    disk: { totalBytes: 0, freeBytes: 0, usedBytes: 0, isFull: false, expansions: 0 },
    uncleanElections: 0,
    process: { pid: process.pid, cpuSeconds: 0, residentBytes: 0, eventLoop: undefined },
    ...changes,
    cluster: {
      metadataOffset: 0,
      brokers: [],
      topics: [],
      offline: none,
      underMinIsr: none,
      underReplicated: none,
      lost: none,
      fewReplicas: none,
      ...cluster,
    },
  }
}

export function stateOf(report: NodeReport): NodeState {
  return { brokerId: report.brokerId, report }
}
