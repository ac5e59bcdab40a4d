// One instance of a service that embeds a broker, for the loads that only Klamm runs.

import type { Kafka } from '@klamm/client'
import { serve } from '../../clients/peer.ts'
import type { Instance } from '../contestant.ts'
import { embeddedBroker, type FurtherOptions } from '../klamm-embedded.ts'
import { type CalmWork, calmWork } from './calm-work.ts'
import { everyKind } from './every-kind.ts'
import { collectedHeaps } from './heaps.ts'
import { Trickle } from './trickle.ts'

let broker: Awaited<ReturnType<typeof embeddedBroker>>
let kafka: Kafka
let calm: CalmWork
const trickles = new Map<string, Trickle>()

const commands = {
  async start(addresses: readonly string[], instance: Instance, options: FurtherOptions) {
    broker = await embeddedBroker(addresses, instance, options)
    kafka = broker.client()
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

export type Commands = typeof commands

serve(({ name, args }: { name: keyof Commands; args: unknown[] }) =>
  Reflect.apply(commands[name], undefined, args),
)
