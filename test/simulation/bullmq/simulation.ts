// Runs one scenario: two processes of a BullMQ application on three queues, under faults. Then the
// faults are healed, every job must end, and the queues must list what their events have told.

import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { type JobsResult, newCluster, outcomeOf, Steps, startFaults } from '../jobs/running.ts'
import { brokerIds, machines } from '../jobs/scenario.ts'
import { demand } from '../violation.ts'
import { Application } from './calls.ts'
import { History, isOver } from './history.ts'
import { Listener } from './listener.ts'
import { Logs } from './logs.ts'
import type { Plan } from './plans.ts'
import { isGone, Producer } from './producer.ts'
import { queueNames, type Scenario } from './scenario.ts'
import type { Site } from './site.ts'
import { Worker } from './worker.ts'

const config = {
  'default.replication.factor': '3',
  'offsets.topic.num.partitions': '1',
}

/** With `withText`, the trace is kept as text. The events of the run are the same. */
export async function simulateBullmq(scenario: Scenario, withText = false): Promise<JobsResult> {
  const cluster = newCluster(scenario, withText, config)
  const plans = new Map<string, Plan>()
  const { hasClockJumps } = scenario
  const nowMs = (): number => Math.floor(cluster.world.node('client-1').wallMs)
  const histories = new Map<string, History>()
  for (const [name, settings] of Object.entries(scenario.settings)) {
    histories.set(name, new History({ name, settings, plans, nowMs, hasClockJumps }))
  }
  using logs = new Logs(cluster, histories)
  const run = new Run(cluster, scenario, logs, plans, histories)
  return {
    ...(await outcomeOf(cluster, withText, () => run.go())),
    jobs: [...histories.values()].reduce((sum, { jobs }) => sum + jobs.size, 0),
    commits: logs.commits,
  }
}

interface Process {
  readonly producer: Producer
  readonly listeners: readonly Listener[]
  readonly workers: Map<string, Worker>
  producing?: Promise<void>
}

class Run {
  readonly #cluster: SimCluster
  readonly #logs: Logs
  readonly #site: Site
  readonly #steps: Steps
  readonly #processes = new Map<string, Process>()
  #isOver = false

  constructor(
    cluster: SimCluster,
    scenario: Scenario,
    logs: Logs,
    plans: Map<string, Plan>,
    histories: ReadonlyMap<string, History>,
  ) {
    const failures: unknown[] = []
    const spawn = (work: Promise<unknown>): void => void work.catch(error => failures.push(error))
    const history = (queue: string): History => {
      logs.read()
      return histories.get(queue) as History
    }
    const random = cluster.world.random('load')
    const state = { isCalm: false, tokenCount: 0, onAcknowledged: undefined }
    this.#site = { scenario, random, plans, history, spawn, ...state }
    this.#cluster = cluster
    this.#logs = logs
    this.#steps = new Steps(cluster, () => {
      if (failures.length > 0) throw failures[0]
      logs.read()
    })
  }

  async go(): Promise<void> {
    const steps = this.#steps
    await steps.boot()
    const admin = new Producer(this.#site, this.#application('admin'))
    const all = async (work: Promise<unknown>[]): Promise<void> => void (await Promise.all(work))
    await steps.done('LIV start', all(queueNames.map(name => admin.createQueue(name))))
    for (const machine of machines) this.#start(machine)
    await this.#injectFaults()
    const processes = [...this.#processes.values()]
    await steps.done('BULL-1', all(processes.map(({ producing }) => producing as Promise<void>)))
    await this.#endSchedulers(admin)
    this.#site.spawn(this.#freeParents(admin))
    await steps.until('BULL-2', () => this.#unfinished())
    this.#isOver = true
    await steps.done('BULL-3', all(queueNames.map(name => this.#checkListings(admin, name))))
    await steps.until('BULL-3', () => {
      const late = processes.flatMap(({ listeners }) => listeners).find(each => each.isBehind)
      return late && `a listener of ${late.queue} lacks events`
    })
    await steps.done('LIV close', all(processes.map(close)))
    await steps.until('LIV close', () => {
      const open = machines.find(name => this.#cluster.world.network.openStreamsOf(name) > 0)
      return open && `${open} still has connections`
    })
  }

  #application(machine: string): Application {
    return new Application(this.#cluster.world.node(machine).start(), brokerIds)
  }

  #start(machine: string): void {
    const [site, app] = [this.#site, this.#application(machine)]
    const listeners =
      this.#processes.get(machine)?.listeners ?? queueNames.map(name => new Listener(site, name))
    const process: Process = { producer: new Producer(site, app), listeners, workers: new Map() }
    this.#processes.set(machine, process)
    process.producing = process.producer.run()
    site.spawn(process.producing)
    for (const listener of listeners) site.spawn(listener.run(app))
    const work = async (queue: string): Promise<void> => {
      while (!this.#isOver) {
        const worker = new Worker(site, app, queue)
        process.workers.set(queue, worker)
        await worker.run()
      }
    }
    for (const queue of queueNames) site.spawn(work(queue))
  }

  async #injectFaults(): Promise<void> {
    const { world } = this.#cluster
    const { scenario, random } = this.#site
    const { nemesis, heal } = startFaults(this.#cluster, scenario)
    this.#site.onAcknowledged = () => nemesis.onTriggerEvent('ack')
    this.#logs.onElected = brokerId => nemesis.onTriggerEvent('election', brokerId)
    this.#logs.onCommit = brokerId => {
      if (this.#site.isCalm || !random.chance(scenario.cutProbability)) return
      world.network.cut(random.pick(machines), `broker-${brokerId}`)
    }
    for (const atMs of scenario.killsMs) {
      world.scheduler.after(atMs, () => {
        world.node('client-2').crash()
        this.#start('client-2')
      })
    }
    await this.#steps.runFor(scenario.durationMs)
    heal()
    this.#site.isCalm = true
  }

  /** Each scheduler must add a job once more. */
  async #endSchedulers(admin: Producer): Promise<void> {
    const { scenario, history } = this.#site
    const queues = queueNames.filter(name => scenario.settings[name]?.everyMs !== undefined)
    const ticks = (name: string): number =>
      [...history(name).jobs.values()].filter(({ plan }) => plan.isRepeated).length
    const before = queues.map(ticks)
    await this.#steps.until('BULL-1', () => {
      const stopped = queues.find((name, i) => ticks(name) === before[i])
      return stopped && `the scheduler of ${stopped} has stopped`
    })
    const removals = queues.map(name => admin.queue(name).removeJobScheduler('s'))
    await this.#steps.done('BULL-1', Promise.all(removals).then())
  }

  async #freeParents(admin: Producer): Promise<void> {
    const { scheduler } = this.#cluster.world
    while (!this.#isOver) {
      await admin.freeParents()
      await new Promise<void>(resolve => scheduler.after(500, resolve))
    }
  }

  #unfinished(): string | undefined {
    for (const { name, job, parent } of this.#site.plans.values()) {
      const isDue = parent?.addsChildren === 'flow' && parent.job !== undefined
      if (isDue && job === undefined) return `the child ${name} has not arrived`
    }
    for (const { name, jobs } of queueNames.map(this.#site.history)) {
      const job = [...jobs.values()].find(each => !isOver(each))
      if (job !== undefined) return `job ${job.id} (${job.plan.name}) of ${name} is ${job.state}`
    }
    return undefined
  }

  async #checkListings(admin: Producer, name: string): Promise<void> {
    const states = [
      'waiting',
      'active',
      'delayed',
      'waiting-children',
      'completed',
      'failed',
    ] as const
    const [queue, history] = [admin.queue(name), this.#site.history(name)]
    const before = history.events.length
    const [counts, lists] = await Promise.all([
      queue.getCounts([...states, 'prioritized']),
      queue.getRanges([...states, 'prioritized'], 0, -1),
    ])
    if (history.events.length > before) return await this.#checkListings(admin, name)
    for (const [i, ids] of lists.entries()) {
      const state = states[i]
      const jobs = state === undefined ? [] : history.in(state).filter(({ plan }) => !isGone(plan))
      const expected = jobs.map(({ id }) => id).sort()
      demand('BULL-3', counts[i] === ids.length && `${ids.sort()}` === `${expected}`, () => {
        return `${name} counts ${counts[i]} ${state} jobs and lists ${ids}, but has ${expected}`
      })
    }
    for (const { id, plan } of history.in('completed')) {
      if (isGone(plan) || plan.addsChildren !== 'flow') continue
      const [count] = await queue.getDependencyCounts(id, ['processed'])
      const expected = plan.children.filter(({ job }) => job?.result !== undefined).length
      demand('BULL-2', count === expected, () => `job ${id} has ${count} of ${expected} results`)
    }
  }
}

async function close({ producer, listeners, workers }: Process): Promise<void> {
  const backends = [...listeners, ...workers.values()].map(({ backend }) => backend)
  await Promise.all([producer, ...backends].map(each => each?.close()))
}
