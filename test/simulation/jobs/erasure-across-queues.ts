// Generated programs pass a tenant's data between queues. After erasing it, and each job that a
// result names, no disk may have the data (ERASE-1), and the other tenant has all jobs (ERASE-2).

import type { Random } from '@klamm/base'
import {
  type EraseResult,
  type EraseTarget,
  Kafka,
  KafkaError,
  type Queue,
  UnrecoverableError,
} from '@klamm/client'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import { watchFiles } from './erasure.ts'
import type { NamesResult } from './names.ts'
import { newCluster, outcomeOf, Steps, startFaults } from './running.ts'
import { brokerIds, scenarioOf } from './scenario.ts'
import { secretOf } from './tenant-data.ts'

const [gone, kept] = ['tenant-gone', 'tenant-kept']
const names = ['people', 'nightly', 'mail', 'audit']

/** What a job does. Its children have no group. */
interface Program {
  readonly secret: string
  readonly fails: boolean
  readonly children: readonly { how: 'invoke' | 'enqueue'; queue: string; program: Program }[]
}

function programOf(random: Random, tenant: string, depth: number): Program {
  const children = Array.from({ length: random.below(depth + 1) }, () => ({
    how: random.pick(['invoke', 'enqueue'] as const),
    queue: random.pick(['people', 'mail', 'audit']),
    program: programOf(random, tenant, depth - 1),
  }))
  return { secret: secretOf(tenant, random.pick([4, 40])), fails: random.below(4) === 0, children }
}

export async function simulateErasureAcrossQueues(
  seed: number,
  durationMs = 16_000,
): Promise<NamesResult> {
  const planned = scenarioOf(seed, durationMs)
  // A damaged file needs the restart that `simulateErasure` makes.
  const hasFaults = !JSON.stringify(planned.schedule).includes('flipBit')
  const cluster = newCluster(planned, false, { 'default.replication.factor': '3' })
  const steps = new Steps(cluster, () => {})
  const run = new Run(cluster)
  const outcome = await outcomeOf(cluster, false, async () => {
    await steps.boot()
    await steps.done('LIV start', run.fill())
    const faults = hasFaults ? startFaults(cluster, planned) : undefined
    const erasing = run.erase('people', { group: gone })
    erasing.catch(() => {})
    await steps.runFor(durationMs)
    faults?.heal()
    await steps.done('LIV erasure', erasing)
    for (let next = run.named.pop(); next !== undefined; next = run.named.pop()) {
      await steps.done('LIV erasure', run.erase(...next))
    }
    await steps.done('LIV check', run.check())
  })
  return { ...outcome, calls: run.calls }
}

class Run {
  calls = 0
  /** What the results have told the user to erase too. */
  readonly named: [queue: string, target: EraseTarget][] = []
  readonly #env
  readonly #random: Random
  readonly #filesWith
  readonly #queues = new Map<string, Queue<Program | number>>()
  #keptJobs = 0

  constructor(cluster: SimCluster) {
    this.#env = cluster.world.node('eraser').start()
    this.#random = cluster.world.random('programs')
    this.#filesWith = watchFiles(cluster, [gone])
  }

  async fill(): Promise<void> {
    const random = this.#random
    const kafka = new Kafka({ brokers: brokerIds.map(id => `broker-${id}:9092`), env: this.#env })
    for (const name of names)
      this.#queues.set(name, await kafka.queue(name, { partitions: 1 + random.below(2) }))
    const roots = [gone, gone, kept].map(group => ({ group, data: programOf(random, group, 2) }))
    const [people, nightly] = [this.#queue('people'), this.#queue('nightly')]
    // Its own jobs have only an index, as if the handler read the data from a database.
    nightly
      .worker(async (job, { step, enqueue }) => {
        const { group, data } = roots[job.data as number]!
        if (job.name === 'enqueue') enqueue(people, 'job', data, { group })
        if (job.name === 'invoke') await step.invoke('job', people, data, { group }).catch(() => {})
      })
      .on('error', () => {})
    for (const queue of this.#queues.values()) if (queue !== nightly) this.#work(queue)
    // No result names a job of this queue, so nothing but the erasure in `people` purges its log.
    const cron = await kafka.queue('cron')
    const leaf = programOf(random, gone, 0)
    cron
      .worker((_, { enqueue }) => void enqueue(people, 'job', leaf, { group: gone }))
      .on('error', () => {})
    await cron.add('job', 0)
    for (const [i, { group, data }] of roots.entries()) {
      const way = random.pick(['enqueue', 'invoke', 'flow'])
      if (way !== 'flow') await nightly.add(way, i)
      else {
        await kafka.addFlow([
          { ref: 'first', queue: nightly, data: i },
          { ref: 'job', queue: people, data, opts: { group } },
          { ref: 'last', queue: nightly, data: i, dependsOn: [random.pick(['first', 'job'])] },
        ])
      }
    }
    await this.#env.clock.sleep(8_000)
    this.#keptJobs = await this.#countKept()
    demand(
      'LIV start',
      this.#keptJobs > 0 && this.#filesWith(gone).length > 0,
      () => 'no job has run',
    )
  }

  async erase(name: string, target: EraseTarget): Promise<void> {
    this.calls += 1
    // Other tenants' jobs are no children here, because each job of `nightly` serves one tenant.
    const children = this.#random.below(2) === 0
    let result: EraseResult
    try {
      result = await this.#queue(name).erase(target, { children })
    } catch (error) {
      if (!KafkaError.is(error) || error.code !== 'ERR_ERASURE_INCOMPLETE') throw error
      return void this.named.push([name, target])
    }
    for (const { kind, queue = '', ids } of result.remaining ?? []) {
      demand('ERASE-1', !children || kind !== 'children', () => `children are left in ${queue}`)
      this.named.push(ids === undefined ? [name, target] : [queue, { id: ids }])
    }
  }

  async check(): Promise<void> {
    const files = this.#filesWith(gone)
    demand('ERASE-1', files.length === 0, () => `${gone} is erased, but in ${files.join(', ')}`)
    demand('ERASE-2', (await this.#countKept()) >= this.#keptJobs, () => 'a job is lost')
  }

  #work(queue: Queue<Program | number>): void {
    const worker = queue.worker(async (job, { step, enqueue }) => {
      const { secret, fails, children } = job.data as Program
      for (const [i, { how, queue: name, program }] of children.entries()) {
        if (how === 'enqueue') enqueue(this.#queue(name), 'job', program)
        else await step.invoke(`child ${i}`, this.#queue(name), program).catch(() => {})
      }
      if (fails) throw new UnrecoverableError(secret)
      return secret
    })
    worker.on('error', () => {})
  }

  #queue(name: string): Queue<Program | number> {
    return this.#queues.get(name)!
  }

  async #countKept(): Promise<number> {
    const jobs = await Promise.all([...this.#queues.values()].map(queue => listAll(queue)))
    return jobs.flat().filter(({ data }) => JSON.stringify(data).includes(kept)).length
  }
}
