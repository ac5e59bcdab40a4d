// Checks TST-1, TST-2 and TST-4 on real test clusters. The seed chooses the writes, faults,
// snapshots, copies and resets. Their timing is real, so a seed may not fail on every run.

import { getHeapCodeStatistics } from 'node:v8'
import { type Random, seededRandom } from '@klamm/base'
import { nodeClock } from '@klamm/base/node'
import { heldBytes } from '@klamm/base/testing'
import { startTestCluster } from '../../../packages/testing/src/test-cluster/index.ts'
import { demand } from '../violation.ts'
import { type Resources, withResources } from './resources.ts'
import { type Saved, Subject, seededTopics } from './subject.ts'

const stepsPerSeed = 12
const maxClusters = 3
const spec = { topics: seededTopics, logLevel: 'silent' } as const

const turn = (): Promise<void> => nodeClock.sleep(0)

/** Rejects with a Violation. */
export function checkSnapshots(seed: number): Promise<void> {
  return withResources(async held => {
    const subjects: Subject[] = []
    try {
      await run(seededRandom(seed), subjects, held)
    } finally {
      await Promise.all(subjects.map(({ cluster }) => cluster.close({ timeoutMs: 0 })))
    }
    // The last bytes of a connection take a few turns to arrive.
    for (let turns = 0; turns < 20; turns++) await turn()
    const { timers, listeners } = held
    demand('TST-4', listeners.size === 0, () => `${listeners.size} ports are still open`)
    const delays = [...new Set([...timers.values()].map(Math.round))]
    demand('TST-4', timers.size === 0, () => `timers of ${delays.join(', ')} ms are pending`)
  })
}

async function run(random: Random, subjects: Subject[], held: Resources): Promise<void> {
  const first = new Subject(await startTestCluster(spec), random.fork('first'))
  subjects.push(first)
  const saves: Saved[] = [await first.save(turn)]
  for (let step = 0; step < stepsPerSeed; step++) {
    const [subject, saved] = [random.pick(subjects), random.pick(saves)]
    const action = random.pick(['save', 'copy', 'reset', 'reset'])
    await subject.write()
    if (action === 'save') saves.push(await subject.save(turn))
    else if (action === 'copy' && subjects.length < maxClusters) {
      const cluster = await startTestCluster({ from: saved.snapshot })
      const copy = new Subject(cluster, random.fork(`copy ${step}`))
      subjects.push(copy)
      await copy.startedFrom(saved)
    } else {
      await subject.check('TST-2')
      await leaveMess(subject, random)
      await subject.cluster.reset(saved.snapshot)
      await subject.startedFrom(saved)
    }
    const [open, brokers] = [held.listeners.size, 3 * subjects.length]
    demand('TST-4', open === brokers, () => `${brokers} brokers have ${open} open ports`)
  }
  for (const subject of subjects) await subject.check('TST-2')
}

/** What a failed test may leave behind. */
async function leaveMess({ cluster }: Subject, random: Random): Promise<void> {
  const ignore = (): void => {}
  const kafka = cluster.client()
  const late = { topic: 'log', messages: [{ value: 'late' }] }
  const messes: (() => Promise<unknown>)[] = [
    () => cluster.kill(random.pick(cluster.brokerIds)),
    () => Promise.all(cluster.brokerIds.map(brokerId => cluster.kill(brokerId))),
    () => cluster.faults.isolate(random.pick(cluster.brokerIds)),
    () => cluster.faults.fillDisk(),
    () => cluster.faults.cutClients({ how: 'silent' }),
    async () => {
      const at = random.pick(['request', 'response'] as const)
      const hold = await cluster.faults.hold({ api: 'Produce', at, forMs: 600_000 })
      kafka.producer().send(late).catch(ignore)
      await hold.hit({ timeoutMs: 120_000 })
    },
    async () => void cluster.restart(random.pick(cluster.brokerIds)).catch(ignore),
    async () => void cluster.addBroker().catch(ignore),
    async () => {
      await cluster.faults.answer({ api: 'Produce', delayMs: 600_000 })
      kafka.producer().send(late).catch(ignore)
    },
    async () => {
      const consumer = kafka.consumer({ groupId: 'forgotten', topics: ['log'] })
      void consumer.run({ eachMessage: ignore })
      await consumer.joined()
    },
    async () => void (await kafka.queue('work')).worker(() => new Promise(ignore)),
  ]
  await random.pick(messes)()
  for (let turns = random.below(40); turns > 0; turns--) await turn()
}

/** Apart from compiled code. The brokers of one reset take over 100 times `bytesPerReset`. */
const allowed = { bytes: 1_000_000, bytesPerReset: 5_000 }

/** Rejects with a Violation if the memory grows in `resets` resets, after `warmUps` others. */
export async function checkMemory(seed: number, warmUps: number, resets: number): Promise<void> {
  const random = seededRandom(seed)
  await using cluster = await startTestCluster(spec)
  const subject = new Subject(cluster, random)
  const saved = await subject.save(turn)
  async function bytesAfter(count: number): Promise<number> {
    for (let i = 0; i < count; i++) {
      await cluster.seed({ log: { messages: ['x'.repeat(random.below(50_000))] } })
      cluster.client().consumer({ groupId: 'forgotten', topics: ['log'] })
      await cluster.reset(saved.snapshot)
    }
    const held = heldBytes()
    const code = getHeapCodeStatistics()
    return held - code.code_and_metadata_size - code.bytecode_and_metadata_size
  }
  const before = await bytesAfter(warmUps)
  const grown = (await bytesAfter(resets)) - before
  const limit = allowed.bytes + resets * allowed.bytesPerReset
  demand('TST-4', grown <= limit, () => `${resets} resets have added ${grown} bytes`)
}
