// Tenants are erased while brokers fail and another adds jobs. When `erase` resolves, no disk
// may have a file to which the tenant's bytes were ever written (invariant ERASE-1), and in the end
// the other tenants must have all their jobs and dead letters (ERASE-2).

import { Kafka, KafkaError, type Queue } from '@klamm/client'
import { readBatchHeader, readRecords, splitBatches } from '@klamm/protocol'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { listAll } from '../queue/world.ts'
import { demand } from '../violation.ts'
import type { NamesResult } from './names.ts'
import { newCluster, outcomeOf, Steps, startFaults } from './running.ts'
import { brokerIds, scenarioOf } from './scenario.ts'
import { addTenantJobs, hasTenant, jobNames, runTenantJobs, secretOf } from './tenant-data.ts'

const erased = ['tenant-first', 'tenant-second']
const kept = 'tenant-kept'

/**
 * Returns a function that names the files with a tenant's bytes. A simulated file has no free
 * pages, so this counts whatever was written to it at any time.
 */
export function watchFiles(
  cluster: SimCluster,
  tenants: readonly string[],
): (tenant: string) => string[] {
  const written = new Map(tenants.map(tenant => [tenant, new WeakSet<object>()]))
  const disks = cluster.brokerIds.map(id => ({ id, disk: cluster.node(id).disk }))
  for (const { disk } of disks) {
    disk.onDurable = (name, puts) => {
      if (!disk.names.includes(name)) return
      const parts = puts.flatMap(({ key, value }) => (value === null ? [] : [key, value]))
      for (const [tenant, files] of written) {
        if (parts.some(bytes => hasTenant(bytes, tenant))) files.add(disk.file(name))
      }
    }
  }
  return tenant =>
    disks.flatMap(({ id, disk }) =>
      disk.names
        .filter(name => written.get(tenant)?.has(disk.file(name)))
        .map(name => `${id}/${name}`),
    )
}

/** For each replica of the topic, how many records have the tenant's data as their value. */
export function recordCounts(cluster: SimCluster, topic: string, tenant: string): number[] {
  const replicas = cluster.running.flatMap(({ partitions }) => partitions.all)
  return replicas
    .filter(({ topicName }) => topicName === topic)
    .map(({ log }) => {
      const { chunks } = log.read(log.logStartOffset, 2 ** 30, log.logEndOffset, true)
      const records = chunks
        .flatMap(splitBatches)
        .flatMap(b => [...readRecords(b, readBatchHeader(b))])
      return records.filter(({ value }) => value !== null && hasTenant(value, tenant)).length
    })
}

export async function simulateErasure(seed: number, durationMs = 16_000): Promise<NamesResult> {
  const scenario = scenarioOf(seed, durationMs)
  const cluster = newCluster(scenario, false, { 'default.replication.factor': '3' })
  const steps = new Steps(cluster, () => {})
  const run = new Run(cluster)
  const outcome = await outcomeOf(cluster, false, async () => {
    await steps.boot()
    await steps.done('LIV start', run.fill(1 + (seed % 2)))
    const { heal } = startFaults(cluster, scenario)
    const erasing = run.eraseUnderLoad(durationMs / 3)
    erasing.catch(() => {})
    await steps.runFor(durationMs)
    heal()
    await steps.until('LIV erasure', () => (run.stuckBroker() ? undefined : run.waitsFor()))
    // As the message advises. A broker keeps a damaged file that may be the last copy of a log.
    const stuck = run.stuckBroker()
    const mayBeDamaged = JSON.stringify(scenario.schedule).includes('flipBit')
    if (stuck && mayBeDamaged)
      await steps.done(
        'LIV restart',
        cluster.stop(stuck, 5_000).then(() => cluster.start(stuck)),
      )
    await steps.until('LIV erasure', () => run.waitsFor())
    await steps.done('LIV erasure', erasing)
    await steps.runFor(10_000)
    await steps.done('LIV check', run.checkRest())
  })
  return { ...outcome, calls: run.calls }
}

class Run {
  calls = 0
  /** What the erasures have last waited for. */
  readonly pending = new Map<string, readonly string[]>()
  readonly #cluster: SimCluster
  readonly #env
  readonly #filesWith
  readonly #added: string[] = []
  #queue!: Queue<string>
  #deadLetters = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    this.#env = cluster.world.node('eraser').start()
    this.#filesWith = watchFiles(cluster, erased)
  }

  waitsFor(): string | undefined {
    return [...this.pending.values()].flat().join('; ') || undefined
  }

  /** 0 if there is none. */
  stuckBroker(): number {
    return Number(/broker (\d)[^;]* is stuck/.exec(this.waitsFor() ?? '')?.[1] ?? 0)
  }

  async fill(partitions: number): Promise<void> {
    const kafka = new Kafka({ brokers: brokerIds.map(id => `broker-${id}:9092`), env: this.#env })
    this.#queue = await kafka.queue<string>('mail', { partitions, attempts: 100, backoff: false })
    runTenantJobs(this.#queue)
    await addTenantJobs(kafka, this.#queue, [...erased, kept])
    // So many long ids that some get into the inner pages of the table.
    const named = Array.from({ length: 120 }, (_, i) => {
      const group = i % 4 === 0 ? kept : (erased[i % 2] as string)
      const opts = { group, jobId: `${i} ${group}`.padEnd(250, '.'), delay: 1e9 }
      return { name: 'named', data: secretOf(group), opts }
    })
    await this.#queue.addBulk(named)
    await this.#env.clock.sleep(3_000)
    this.#deadLetters = this.#keptDeadLetters()
    const isSeen = this.#deadLetters > 0 && erased.every(each => this.#filesWith(each).length >= 6)
    demand('LIV start', isSeen, () => 'the data is not where the checker looks for it')
  }

  async eraseUnderLoad(gapMs: number): Promise<void> {
    let isErasing = true
    const add = async (): Promise<void> => {
      while (isErasing) {
        const job = await this.#queue
          .add('new', secretOf(kept, 40), { group: kept })
          .catch(() => {})
        if (job) this.#added.push(job.id)
        await this.#env.clock.sleep(500)
      }
    }
    const erasing = Promise.all(erased.map((group, i) => this.#erase(group, i * gapMs)))
    await Promise.all([
      add(),
      erasing.finally(() => {
        isErasing = false
      }),
    ])
  }

  async checkRest(): Promise<void> {
    for (const tenant of erased) this.#checkFiles(tenant)
    const jobs = [
      ...(await listAll(this.#queue)),
      ...(await listAll(this.#queue, { state: 'delayed' })),
    ]
    const whole = jobs.filter(({ data }) => data?.startsWith(secretOf(kept)))
    demand('ERASE-1', whole.length === jobs.length, () => 'a job of an erased tenant is left')
    const ids = (name: string) => new Set(whole.filter(job => job.name === name).map(job => job.id))
    for (const name of jobNames)
      demand('ERASE-2', ids(name).size === 2, () => `a job ${name} is lost`)
    for (const id of this.#added) demand('ERASE-2', ids('new').has(id), () => `job ${id} is lost`)
    const schedulers = await this.#queue.getJobSchedulers()
    demand('ERASE-2', schedulers.length === 1, () => `${schedulers.length} schedulers are left`)
    demand('ERASE-2', this.#keptDeadLetters() >= this.#deadLetters, () => 'a dead letter is lost')
  }

  async #erase(group: string, afterMs: number): Promise<void> {
    await this.#env.clock.sleep(afterMs)
    for (;;) {
      this.calls += 1
      try {
        await this.#queue.erase({ group }, { onProgress: texts => this.pending.set(group, texts) })
        this.pending.delete(group)
        return this.#checkFiles(group)
      } catch (error) {
        this.pending.delete(group)
        if (!KafkaError.is(error) || error.code !== 'ERR_ERASURE_INCOMPLETE') throw error
      }
    }
  }

  #checkFiles(tenant: string): void {
    const files = this.#filesWith(tenant)
    demand('ERASE-1', files.length === 0, () => `${tenant} is erased, but in ${files.join(', ')}`)
  }

  #keptDeadLetters(): number {
    return recordCounts(this.#cluster, 'dlq.mail', kept).reduce((sum, count) => sum + count, 0)
  }
}
