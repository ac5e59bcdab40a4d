// The Prometheus text format that is generated from the brokers' reports.

import { expect, test } from 'vitest'
import { metricsText } from './exposition.ts'
import { reportWith } from './testing/reports.ts'

/** The lines of one metric. */
async function linesOf(name: string, ...reports: Parameters<typeof metricsText>[0]) {
  const text = await metricsText(reports)
  return text.split('\n').filter(line => line.startsWith(`${name}{`) || line.startsWith(`${name} `))
}

function replica(partition: number, highWatermark: number, isLed: boolean) {
  const log = { sizeBytes: 10, logStartOffset: 0, highWatermark, logEndOffset: highWatermark }
  const leads = isLed
    ? {
        replicas: 2,
        inSync: 1,
        minInSync: 1,
        isPreferred: true,
        lastStableOffsetLag: 0,
        hasLateTransaction: false,
      }
    : undefined
  return { topic: 'orders', partition, isInSync: true, log, leads }
}

test('consumer lag is computed from the reports of the coordinator and the leaders', async () => {
  const coordinator = reportWith({
    brokerId: 1,
    replicas: [replica(0, 4, false)],
    groups: [
      {
        groupId: 'billing',
        members: 2,
        offsets: [
          { topic: 'orders', partition: 0, offset: 3 },
          { topic: 'orders', partition: 1, offset: 7 },
          { topic: 'gone', partition: 0, offset: 1 },
        ],
      },
    ],
  })
  const leader = reportWith({ brokerId: 2, replicas: [replica(0, 5, true), replica(1, 10, true)] })
  expect(await linesOf('kafka_consumergroup_lag', coordinator, leader)).toEqual([
    'kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="0"} 2',
    'kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="1"} 3',
  ])
  expect(await linesOf('kafka_consumergroup_lag_sum', coordinator, leader)).toEqual([
    'kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 5',
  ])
})

test('a group has offsets but no lag in the topic of a job store', async () => {
  const at = { topic: 'orders', partition: 0 }
  const report = reportWith({
    replicas: [replica(0, 9, true)],
    jobStores: [at],
    groups: [{ groupId: 'audit', members: 1, offsets: [{ ...at, offset: 3 }] }],
  })
  expect(await linesOf('kafka_consumergroup_current_offset', report)).toHaveLength(1)
  expect(await linesOf('kafka_consumergroup_lag', report)).toEqual([])
  expect(await linesOf('kafka_consumergroup_lag_sum', report)).toEqual([])
})

test('a partition has one series even if two brokers report that they lead it', async () => {
  const reports = [1, 2].map(brokerId => {
    return reportWith({ brokerId, replicas: [replica(0, 10 - brokerId, true)] })
  })
  expect(await linesOf('kafka_topic_partition_current_offset', ...reports)).toEqual([
    'kafka_topic_partition_current_offset{topic="orders",partition="0"} 9',
  ])
  expect(
    await linesOf('kafka_server_replicamanager_underreplicatedpartitions', ...reports),
  ).toEqual(
    [1, 2].map(id => `kafka_server_replicamanager_underreplicatedpartitions{broker="${id}"} 1`),
  )
})

test('per-partition series can be omitted', async () => {
  const report = reportWith({ replicas: [replica(0, 5, true)] })
  const whole = await metricsText([report])
  const short = await metricsText([report], 'topic')
  expect(whole).toContain('kafka_log_log_size{broker="1",topic="orders",partition="0"} 10\n')
  expect(short).not.toContain('partition="0"')
  expect(short).toContain('kafka_server_replicamanager_leadercount{broker="1"} 1\n')
})

test('durations are exposed as a histogram in seconds with cumulative buckets', async () => {
  const times = { queueMs: 1, handlerMs: 2, waitingMs: 20, sendingMs: 0, requestBytes: 100 }
  const produce = {
    api: 'Produce',
    count: 6,
    ...times,
    buckets: [1, 2, 3],
    recentBuckets: [1, 1, 0],
  }
  const report = reportWith({ requests: { client: [produce], peer: [], boundsMs: [1, 10] } })
  const labels = 'broker="1",request="Produce",listener="client"'
  expect(await linesOf('klamm_request_duration_seconds_bucket', report)).toEqual([
    `klamm_request_duration_seconds_bucket{${labels},le="0.001"} 1`,
    `klamm_request_duration_seconds_bucket{${labels},le="0.01"} 3`,
    `klamm_request_duration_seconds_bucket{${labels},le="+Inf"} 6`,
  ])
  expect(await linesOf('klamm_request_duration_seconds_sum', report)).toEqual([
    `klamm_request_duration_seconds_sum{${labels}} 0.023`,
  ])
  const quantiles = await linesOf('kafka_network_requestmetrics_totaltimems', report)
  const quantile = (which: number) =>
    quantiles.find(line => line.includes(`{broker="1",request="Produce",quantile="${which}"}`))
  // Half of the recent requests took up to 1 ms, and the others between 1 and 10 ms.
  expect([0.5, 0.75].map(which => Number(quantile(which)?.split(' ')[1]))).toEqual([1, 5.5])
})
