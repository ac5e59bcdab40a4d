// The health status and readiness of a cluster, and the reasons reported with them.

import { expect, test } from 'vitest'
import { clusterHealth } from './health.ts'
import { responseFor } from './routes.ts'
import { reportWith, stateOf } from './testing/reports.ts'

const none = { count: 0, examples: [] }

test('a cluster is healthy when everything is in sync', () => {
  const states = [stateOf(reportWith({ brokerId: 1 })), stateOf(reportWith({ brokerId: 2 }))]
  expect(clusterHealth(states)).toEqual({ status: 'healthy', reasons: [] })
})

test('a backup that is not verified yet is reported as such, and raises no alarm', () => {
  const backup = {
    location: 's3://b',
    intervalMs: 10_000,
    pointMs: 1,
    ageMs: 0,
    problem: undefined,
  }
  const healthy = { status: 'healthy', reasons: [] }
  const unverified = stateOf(reportWith({ backup }))
  expect(clusterHealth([unverified])).toEqual({ ...healthy, backupVerifiedMs: null })
  const verified = stateOf(reportWith({ brokerId: 2, backup: { ...backup, verifiedMs: 5 } }))
  expect(clusterHealth([unverified, verified])).toEqual({ ...healthy, backupVerifiedMs: 5 })
})

test('a fenced broker degrades the cluster; a leaderless partition makes it unavailable', () => {
  const away = {
    brokers: [
      { brokerId: 1, isServing: true },
      { brokerId: 2, isServing: false },
    ],
    underReplicated: { count: 7, examples: ['orders-0', 'orders-1'] },
  }
  const missing = { brokerId: 2, report: undefined }
  expect(clusterHealth([stateOf(reportWith({ cluster: away })), missing])).toEqual({
    status: 'degraded',
    reasons: ['broker 2 is fenced', 'replicas not in sync: orders-0, orders-1 and 5 more'],
  })
  const offline = { ...away, offline: { count: 1, examples: ['orders-0'] } }
  expect(clusterHealth([stateOf(reportWith({ cluster: offline })), missing])).toMatchObject({
    status: 'unavailable',
    reasons: ['without a leader: orders-0', expect.anything(), expect.anything()],
  })
})

test('a broker that gives no report is not healthy before it is fenced', () => {
  const cluster = { brokers: [1, 2].map(brokerId => ({ brokerId, isServing: true })) }
  const states = [stateOf(reportWith({ cluster })), { brokerId: 2, report: undefined }]
  expect(clusterHealth(states).reasons).toEqual(['broker 2 does not respond'])
})

test('a broker whose disk is full makes the cluster unavailable', () => {
  const disk = { totalBytes: 3, freeBytes: 1, usedBytes: 2, isFull: true, expansions: 0 }
  expect(clusterHealth([stateOf(reportWith({ brokerId: 3, disk }))])).toEqual({
    status: 'unavailable',
    reasons: ['the disk of broker 3 is full: producers have to wait'],
  })
})

test('uses the report of the broker with the highest metadata offset', () => {
  const old = { metadataOffset: 5, offline: { count: 1, examples: ['orders-0'] } }
  const latest = { metadataOffset: 6, offline: none }
  const states = [old, latest].map(cluster => stateOf(reportWith({ cluster })))
  expect(clusterHealth(states).status).toBe('healthy')
})

test('the cluster is unavailable if no broker responds', () => {
  expect(clusterHealth([{ brokerId: 1, report: undefined }])).toEqual({
    status: 'unavailable',
    reasons: ['no broker responds'],
  })
})

test('/readyz lists the brokers that are not ready, and all brokers with ?verbose', async () => {
  const behind = {
    topic: 'orders',
    partition: 3,
    isInSync: false,
    log: undefined,
    leads: undefined,
  }
  const states = [
    stateOf(reportWith({ brokerId: 1 })),
    stateOf(reportWith({ brokerId: 2, isServing: false, replicas: [behind] })),
    { brokerId: 3, report: undefined },
  ]
  const waiting =
    'broker 2: the controller has not unfenced it yet; not in sync: orders-3\n' +
    'broker 3: it does not respond\n' +
    'not ready\n'
  const ask = async () => states
  expect(await responseFor('/readyz', ask)).toMatchObject({ status: 503, body: waiting })
  expect(await responseFor('/readyz?verbose', ask)).toMatchObject({
    status: 503,
    body: `broker 1: ready\n${waiting}`,
  })
  expect(await responseFor('/readyz', async () => states.slice(0, 1))).toMatchObject({
    status: 200,
    body: 'ready\n',
  })
})

test('without a controller a broker is not ready, but stays live and started', async () => {
  let report = reportWith({ isServing: false })
  const ask = async () => [stateOf(report)]
  const statuses = () =>
    Promise.all(
      ['/livez', '/startupz', '/readyz'].map(async path => (await responseFor(path, ask)).status),
    )
  expect(await statuses()).toEqual([200, 503, 503])
  report = reportWith({})
  expect(await statuses()).toEqual([200, 200, 200])
  report = reportWith({ noController: 'no controller is elected' })
  expect(await statuses()).toEqual([200, 200, 503])
})
