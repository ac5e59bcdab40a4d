// Kafka's own clients on a queue: share consumers work on random jobs while one of them dies
// (JOB-40), and plain consumers read the queue's topic (JOB-41).

import { type Random, zeroUuid } from '@klamm/base'
import {
  Fetch,
  headerText,
  isControlBatch,
  lastOffsetOf,
  readBatchHeader,
  readRecords,
  splitBatches,
  verifyCrc,
} from '@klamm/protocol'
import { demand } from '../violation.ts'
import { bytesOf, connect, KafkaMember, type Verdict } from './kafka-member.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'

export const config = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'connections.max.idle.ms': '60000',
}

interface Planned {
  readonly id: string
  readonly priority: number
  readonly version: number
  readonly durationMs: number
  readonly addedMs: number
  readonly starts: { readonly atMs: number; readonly workerVersion: number }[]
}

/** Rejects with a `Violation`. */
export async function simulateKafkaWorkers(seed: number): Promise<void> {
  const site = await StoreCluster.start({ seed, brokers: seed % 2 === 0 ? 3 : 1, config })
  const random = site.world.random('jobs')
  const jobs = new Map<string, Planned>()
  const plan = async (durationMs: number, version = random.pick([0, 0, 2])): Promise<void> => {
    const [id, priority] = [`job-${jobs.size}`, random.pick([1, 5, 9])]
    jobs.set(id, { id, priority, version, durationMs, addedMs: site.wallMs, starts: [] })
    await site.alter([add(id, { rules: { priority, version: version || undefined } })])
  }
  await plan(0, 0)
  const dying = new KafkaMember(site, 'q', 'dying')
  await site.settle(dying.poll())
  for (let i = 0; i < 12; i++) await plan(i === 0 ? 80_000 : random.pick([0, 1_000, 3_000]))
  // A worker that loses its connection leaves its job to run again, which the checker finds.
  for (const version of [0, 2]) work(site, version, jobs).catch(() => undefined)
  for (let i = 0; i < 8; i++) {
    await site.runFor(6_000 * random.float())
    await plan(i === 0 ? 35_000 : 1_000)
  }
  if (seed % 3 === 0) await dying.kill()
  else dying.freeze()
  for (let i = 0; i < 30 && (await site.counts()).completed !== jobs.size; i++) {
    await site.runFor(10_000)
  }
  checkStarts([...jobs.values()])
  const counts = await site.counts()
  demand('JOB-40', counts.completed === jobs.size, () => `left: ${JSON.stringify(counts)}`)
}

async function work(site: StoreCluster, workerVersion: number, jobs: ReadonlyMap<string, Planned>) {
  const member = new KafkaMember(site, 'q', `worker-job-version-${workerVersion}`)
  for (const verdicts: Verdict[] = []; ;) {
    for (const delivery of await member.poll(verdicts.splice(0))) {
      const job = jobs.get(delivery.id)!
      job.starts.push({ atMs: site.wallMs, workerVersion })
      await site.env.clock.sleep(job.durationMs)
      verdicts.push([delivery, 'accept'])
    }
  }
}

function checkStarts(jobs: readonly Planned[]): void {
  for (const { id, starts } of jobs) {
    demand('JOB-40', starts.length === 1, () => `live members ran ${id} ${starts.length} times`)
  }
  /** More than a request takes. */
  const slackMs = 500
  for (const { id, priority, version, starts } of jobs) {
    const { atMs, workerVersion } = starts[0]!
    demand('JOB-40', version <= workerVersion, () => `${id} is too new for its worker`)
    // The first job was not waiting while the dying member had it.
    for (const other of jobs.slice(1)) {
      const isWaiting = other.addedMs + slackMs < atMs && atMs + slackMs < other.starts[0]!.atMs
      const isPassed = isWaiting && other.priority < priority && other.version <= workerVersion
      demand('JOB-40', !isPassed, () => `${id} started before the more urgent ${other.id}`)
    }
  }
}

/** Rejects with a `Violation`. */
export async function simulateKafkaReaders(seed: number): Promise<void> {
  const site = await StoreCluster.start({ seed, brokers: seed % 2 === 0 ? 3 : 1 })
  const random = site.world.random('jobs')
  const due: string[] = []
  for (let i = 0; i < 30; i++) {
    const data = base64('hidden'.repeat(random.pick([1, 100])))
    if (i % 10 < 7 && random.chance(0.5)) {
      due.push(`due-${i}`)
      await site.alter([add(`due-${i}`)])
    } else await site.alter([add(`hidden-${i}`, { data, runAt: site.wallMs + 3_600_000 })])
  }
  for (let version = 4; version <= 18; version++) {
    const seen = await site.settle(readAll(site, version, random))
    demand('JOB-41', `${seen}` === `${due}`, () => `Fetch v${version} gave ${seen}, not ${due}`)
  }
}

/** Before v11 it acts like kafka-go and kafka-python 2.0.2, which do not know control batches. */
async function readAll(site: StoreCluster, version: number, random: Random): Promise<string[]> {
  const connection = await connect(site, 'q')
  const { topicId, highWatermark } = site.leader()!
  const seen: string[] = []
  for (let position = 0; position < highWatermark;) {
    const fetchOffset = position
    const partitionMaxBytes = position === 0 ? 5_000 : random.pick([1, 1_000, 5_000])
    const wanted = {
      ...{ partition: 0, fetchOffset, partitionMaxBytes, replicaDirectoryId: zeroUuid },
      ...{ currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1, highWatermark: -1 },
    }
    const { responses } = await connection.request(Fetch, version, {
      ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } },
      ...{ maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, isolationLevel: random.pick([0, 1]) },
      ...{ sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], rackId: '' },
      topics: [{ topic: 'q', topicId, partitions: [wanted] }],
    })
    const bytes = bytesOf(responses[0]?.partitions[0]?.records)
    const where = `Fetch v${version} at offset ${fetchOffset}`
    demand('JOB-41', !bytes.includes('hidden'), () => `${where} shows a delayed job`)
    for (const batch of splitBatches(bytes)) {
      const header = readBatchHeader(batch)
      demand('JOB-41', verifyCrc(batch), () => `${where} has a wrong checksum`)
      demand('JOB-41', header.recordCount > 0, () => `${where} has an empty batch`)
      for (const { offset, headers, value } of readRecords(batch)) {
        demand('JOB-41', !isControlBatch(header) || !value?.length, () => `${where} shows rows`)
        const isSkipped = offset < fetchOffset || (version >= 11 && isControlBatch(header))
        if (!isSkipped) seen.push(headerText(headers, 'klamm.id') ?? `offset ${offset}`)
      }
      position = lastOffsetOf(header) + 1
    }
    demand('JOB-41', position > fetchOffset, () => `${where} makes no progress`)
  }
  return seen
}
