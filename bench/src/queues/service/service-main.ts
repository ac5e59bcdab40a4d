// One instance of a service that embeds a broker, for the loads that only Klamm runs.

import type { Kafka, Queue } from '@klamm/client'
import { serve } from '../../clients/peer.ts'
import type { Instance } from '../contestant.ts'
import { embeddedBroker, type FurtherOptions } from '../klamm-embedded.ts'
import { type CalmWork, calmWork } from './calm-work.ts'
import { everyKind } from './every-kind.ts'
import { collectedHeaps } from './heaps.ts'
import { Trickle } from './trickle.ts'

const text = 'x'.repeat(100)
const dayMs = 86_400_000

let broker: Awaited<ReturnType<typeof embeddedBroker>>
let kafka: Kafka
let large: Queue
let calm: CalmWork
const trickles = new Map<string, Trickle>()

const commands = {
  async start(addresses: readonly string[], instance: Instance, options: FurtherOptions) {
    broker = await embeddedBroker(addresses, instance, options)
    kafka = broker.client()
  },
  close: () => broker.close(),
  isReady: async () => (await broker.health()).isReady,

  /** Opens the large queue, or changes how many finished jobs it keeps. */
  async open(count: number) {
    large = await kafka.queue('large', { history: { count, bytes: 2 ** 32 } })
  },
  async leads() {
    await using admin = kafka.admin()
    const [topic] = await admin.describeTopics(['large'])
    return topic?.partitions[0]?.leaderId === broker.id
  },
  /** Adds the jobs `from` to `to` for tomorrow, or completes them. */
  async fill(from: number, to: number, state: 'delayed' | 'completed', group?: string) {
    const delay = state === 'delayed' ? dayMs : 0
    for (let n = from; n < to; n += 1_000) {
      const job = (_: unknown, i: number) => ({
        name: 'job',
        data: text,
        opts: { jobId: idOf(n + i), delay, ...(group && { group }) },
      })
      await large.addBulk(Array.from({ length: Math.min(1_000, to - n) }, job))
    }
    if (state === 'delayed') return
    await using _worker = large.worker(() => {}, { concurrency: 500 })
    await large.waitUntilFinished(idOf(to - 1))
  },
  counts: async () => (await large.getSummary()).counts,
  drain: (group: string) => large.drain({ group }),
  async search() {
    let cursor: string | undefined
    do cursor = (await large.getJobs({ search: 'no job has this', cursor })).cursor
    while (cursor !== undefined)
  },

  async startAdding(perSecond: number) {
    trickles.set('add', new Trickle(perSecond, () => large.add('job', text)))
  },
  /** Changes random jobs among the first `count`, so that each changes another page. */
  async startUpdating(perSecond: number, count: number) {
    const update = () =>
      large.update(idOf(Math.floor(Math.random() * count)), { data: `${Math.random()}` })
    trickles.set('update', new Trickle(perSecond, update))
  },
  async startEveryKind(perSecond: number, keepMs: number) {
    const { add, run } = await everyKind(kafka, keepMs)
    trickles.set('add', new Trickle(perSecond, add))
    trickles.set('run', new Trickle(perSecond / 2, run))
  },
  async startCalm(perSecond: number, keepMs: number) {
    calm = await calmWork(kafka, keepMs)
    trickles.set('add', new Trickle(perSecond, calm.call))
  },
  calmCount: async (name: keyof CalmWork['counts']) => calm.counts[name],
  heaps: collectedHeaps,
  /** The seconds since the newest restore point. */
  async backupAge() {
    const age = /^klamm_backup_age_seconds\S* (\S+)/m.exec(await broker.metrics())?.[1]
    if (age === undefined) throw new Error('the broker has no metric klamm_backup_age_seconds')
    return Number(age)
  },
  /** The durations of the calls that have ended since the last time. */
  take: async (name: 'add' | 'run') => trickles.get(name)?.take() ?? [],
  async stop() {
    await Promise.all([...trickles.values()].map(each => each.stop()))
  },
}

const idOf = (n: number): string => `job-${`${n}`.padStart(9, '0')}`

export type Commands = typeof commands

serve(({ name, args }: { name: keyof Commands; args: unknown[] }) =>
  Reflect.apply(commands[name], undefined, args),
)
