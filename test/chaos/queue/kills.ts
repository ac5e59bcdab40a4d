// Kills workers and brokers with SIGKILL under load. Checks that no job is lost, and that the jobs
// of a killed worker soon run on another worker.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Admin, Kafka, type Queue, string } from '@klamm/client'
import { feed } from '../../integration/interop/applications/trial.ts'
import { type AddedJob, type JobKind, violations } from './history.ts'
import { type Scenario, startBrokers } from './scenario.ts'
import { Workers } from './workers.ts'

const attempts = 8

/** The maximum number of dead letters that one call can list. */
const maxDeadLetters = 10_000

export async function kills(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, logger: 'error' })
  await using admin = kafka.admin()
  const backoff = { type: 'exponential', delay: 50, maxDelay: 400 } as const
  const options = { data: string(), attempts, backoff, partitions: 3 }
  await using queue = await kafka.queue('jobs', options)
  assert.ok(queue.isStore, 'the queue must be a job store')
  await using workers = new Workers(scenario, cluster.bootstrapServers, 'jobs')
  const programs = [...scenario.others, scenario.own, scenario.own].map((program, i) => {
    return { name: `${program.client}-${i}`, program }
  })
  for (const { name, program } of programs) workers.start(name, program)
  const added: AddedJob[] = []
  await using load = feed(round => addJobs(queue, round, added))
  await workers.progress()
  for (let round = 0; round < scenario.rounds; round++) {
    const { name, program } = programs[round % programs.length]!
    const brokerId = 1 + (round % scenario.brokers)
    scenario.log(`killing broker ${brokerId} and worker ${name}`)
    await cluster.kill(brokerId)
    if (scenario.brokers >= 3) await workers.progress()
    await cluster.restart(brokerId)
    await workers.progress()
    await workers.kill(name)
    workers.start(name, program)
    await workers.progress()
    await workers.until('all replicas are in sync', () => isInSync(admin))
  }
  await load.stop()
  await workers.until('the queue is empty', async () => {
    const { waiting, active, delayed } = await queue.getJobCounts()
    const isDue = added.every(({ runAtMs = 0 }) => runAtMs + 1_000 < Date.now())
    return isDue && waiting + active + delayed === 0
  })
  for (const { name } of programs) await workers.kill(name)
  const letters = await queue.deadLetters.list({ limit: maxDeadLetters })
  const dead = new Set(letters.map(({ data }) => Number.parseInt(`${data}`, 10)))
  const { events } = workers
  writeFileSync(
    join(scenario.directory, 'history.json'),
    JSON.stringify({ added, events, letters }),
  )
  assert.deepEqual(violations({ added, events, dead, attempts }).slice(0, 20), [])
  const accepts = events.filter(({ event }) => event === 'accept')
  const shares = [...Map.groupBy(accepts, ({ worker }) => worker)].map(
    ([w, all]) => `${w} ${all.length}`,
  )
  const repeats = accepts.length - new Set(accepts.map(({ n }) => n)).size
  return `none of ${added.length} jobs was lost: ${dead.size} dead letters, ${repeats} repeated runs; accepted by ${shares.sort().join(', ')}`
}

/** Adds 30 jobs one by one: a fifth are delayed, and some fail once or always. */
async function addJobs(queue: Queue<string>, round: number, added: AddedJob[]): Promise<void> {
  const special: JobKind[] = ['flaky', 'flaky', 'flaky']
  if (2 * round < maxDeadLetters) special.push('failing', 'invalid')
  const adds = Array.from({ length: 30 }, async (_, i) => {
    const [n, kind] = [30 * round + i, special[i] ?? 'plain']
    const runAtMs = Math.random() < 0.2 ? Date.now() + Math.ceil(Math.random() * 2_000) : undefined
    await queue.add('job', `${n} ${kind}`, { runAt: runAtMs })
    added.push({ n, kind, runAtMs })
  })
  await Promise.all(adds)
}

async function isInSync(admin: Admin): Promise<boolean> {
  for await (const { partitions } of admin.topics({ includeInternal: true })) {
    if (partitions.some(({ isr, replicas }) => isr.length < replicas.length)) return false
  }
  return true
}

const targetMs = 2_000

/** One worker holds jobs that never end. It is killed while a second worker is idle. */
export async function takeover(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, logger: 'error' })
  const options = { data: string(), partitions: 3, attempts: scenario.rounds + 2 }
  await using queue = await kafka.queue('jobs', options)
  await using workers = new Workers(scenario, cluster.bootstrapServers, 'jobs')
  const jobs = 12
  const eventsOf = (round: number, wanted: string) =>
    workers.events.filter(({ worker, event }) => worker === `worker-${round}` && event === wanted)
  const holdsAll = (round: number) =>
    workers.until(`worker-${round} has all jobs`, () => eventsOf(round, 'hold').length >= jobs)
  workers.start('worker-0', scenario.own)
  for (let n = 0; n < jobs; n++) await queue.add('job', `${n} endless`)
  await holdsAll(0)
  const timesMs: number[] = []
  for (let round = 1; round <= scenario.rounds; round++) {
    workers.start(`worker-${round}`, scenario.own)
    await workers.until('the next worker is ready', () => eventsOf(round, 'ready').length > 0)
    assert.deepEqual(
      eventsOf(round, 'hold'),
      [],
      'a job was delivered while another worker held it',
    )
    const killMs = Date.now()
    await workers.kill(`worker-${round - 1}`)
    await holdsAll(round)
    timesMs.push(Math.max(...eventsOf(round, 'hold').map(({ timeMs }) => timeMs)) - killMs)
  }
  const verdict = Math.max(...timesMs) <= targetMs ? 'met' : 'MISSED'
  return `all jobs of a killed worker ran again after ${timesMs.join(', ')} ms; target of ${targetMs} ms ${verdict}`
}
