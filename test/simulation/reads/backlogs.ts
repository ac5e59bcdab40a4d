// Drains three backlogs on a broker with generated caches; see drain.ts (STO-15).

import { seededRandom } from '@klamm/base'
import { Kafka } from '@klamm/client'
import { Fetch } from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../raw/raw-connection.ts'
import { demand } from '../violation.ts'
import { drain, fill, type Link, settingsOf } from './drain.ts'

export async function drainBacklogs(seed: number): Promise<void> {
  const random = seededRandom(`backlog ${seed}`)
  const cacheBytes = random.pick([0, 20_000, 300_000, 1e9])
  const reads = { cacheBytes, readMs: 0.1, canAsk: random.chance(0.7) }
  const world = new SimWorld({ seed, disk: { reads } })
  const storeSizes = {
    ...{ cacheBytes: random.pick([0, 50_000, 1e8]), segmentBytes: 200_000 },
    ...{ indexCacheBytes: random.pick([0, 1e6]), pageRows: 16, checkpointRows: 40 },
  }
  const config = new Map([['transaction.state.log.num.partitions', '1']])
  const cluster = new SimCluster({ world, brokerIds: [1], storeSizes, config })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const env = world.node('client').start()
  const kafka = new Kafka({ brokers: 'broker-1:9092', env, logger: 'silent' })
  const run = async (): Promise<void> => {
    const { signal } = new AbortController()
    const connection = await RawConnection.open(env.network, cluster.address(1), signal)
    const link: Link = {
      fetch: (version, request) => connection.request(Fetch, version, request),
      nowMs: () => env.clock.monotonicMs(),
    }
    for (let round = 0; round < 3; round++) {
      const settings = settingsOf(random)
      const backlog = await fill(kafka, `backlog-${round}`, settings, random)
      const fetches = await drain(link, backlog, settings)
      await backlog.close()
      const { maxWaitMs } = settings
      if (maxWaitMs === 0) continue
      const wrong = fetches.find(
        ({ hadBacklog, elapsedMs }) => elapsedMs >= maxWaitMs === hadBacklog,
      )
      demand('STO-15', !wrong, () => JSON.stringify({ wrong, settings, reads, storeSizes }))
    }
  }
  await world.scheduler.settle(run(), 3_600_000)
  if (cluster.failures[0]) throw cluster.failures[0].error
}
