// Runs generated workflows on a real broker in virtual time, while a generated operator cancels,
// retries and redrives them, deploys and rolls back. Each must complete as if undisturbed.

import { type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { type JobDetails, json, Kafka, type Queue } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { limiter } from './limiter.ts'
import { words } from './member-uses.ts'
import { inMode, type Mode } from './modes.ts'
import type { Workflow } from './workflow.ts'
import { checkCompleted, checkProgress, inspect } from './workflow-checker.ts'
import { childHandler, workflowHandler, workflowsOf } from './workflow-handlers.ts'

const [workflowCount, actionCount, repairRounds] = [10, 60, 30]
const settings = { attempts: 8, backoff: false } as const

/** Rejects with a Violation. */
export async function simulateOperator(seed: number, mode: Mode = 'marked'): Promise<void> {
  const world = new SimWorld({ seed })
  const config = new Map([['default.replication.factor', '1']])
  const cluster = new SimCluster({ world, brokerIds: [1], config })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  await world.scheduler.settle(new Operator(cluster, seed, mode).run())
  for (const { error } of cluster.failures) throw error
}

class Operator {
  readonly #cluster: SimCluster
  readonly #seed: number
  readonly #mode: Mode
  readonly #random: Random
  readonly #workflows: readonly Workflow[]
  readonly #kafka: Kafka
  readonly #clock: Clock
  /** A queue has either keys and state, or groups. */
  readonly #hasKeys: boolean
  #queue!: Queue
  #children!: Queue<[number, number]>
  #version = 2
  #stopBuild: (crashes: boolean) => unknown = () => {}
  #machines = 0
  #messages = 0

  constructor(cluster: SimCluster, seed: number, mode: Mode) {
    this.#cluster = cluster
    this.#seed = seed
    this.#mode = mode
    this.#random = seededRandom(seed)
    this.#workflows = workflowsOf(this.#random, workflowCount)
    this.#hasKeys = seed % 2 === 1
    ;({ kafka: this.#kafka, clock: this.#clock } = this.#start())
  }

  async run(): Promise<void> {
    const [kafka, workflows] = [this.#kafka, this.#workflows]
    this.#queue = await this.#open(kafka, 1)
    this.#children = await kafka.queue('children', { ...settings, version: 1_000 })
    this.#children.worker(childHandler(workflows))
    const ends = await kafka.queue('ends', { version: 1_000 })
    ends.worker(job => job.data)
    for (const workflow of workflows) await this.#add(workflow, ends)
    await this.#deploy(2, false)
    for (let action = 0; action < actionCount; action++) {
      await this.#clock.sleep(this.#random.below(400))
      await this.#act(this.#random.pick(workflows))
      for (const workflow of workflows) workflow.report(this.#seed)
    }
    await this.#deploy(1_000, false)
    const left = new Set(workflows)
    for (let round = 0; round < repairRounds && left.size > 0; round++) {
      for (const workflow of left) if (await this.#repair(workflow)) left.delete(workflow)
      await this.#clock.sleep(4_000)
    }
    for (const workflow of workflows) {
      await checkCompleted(this.#queue, ends, workflow)
      workflow.report(this.#seed)
    }
  }

  async #act(workflow: Workflow): Promise<unknown> {
    const kind = this.#random.below(30)
    if (kind < 5) return await this.#cancel(workflow, kind < 3)
    if (kind < 7) return await this.#deploy(this.#version + 1, this.#random.chance(0.3))
    if (kind < 8) return await this.#deploy(Math.max(1, this.#version - 1), false)
    if (kind < 10) return await this.#children.deadLetters.redrive({ all: true })
    if (kind === 29) return await this.#restartBroker()
    if (kind > 11) return await this.#repair(workflow)
    this.#note('redrive')
    return await this.#queue.deadLetters.redrive({ all: true })
  }

  async #add(workflow: Workflow, ends: Queue): Promise<void> {
    const { index } = workflow
    const place = this.#hasKeys ? { key: `key ${index}` } : { group: `tenant ${index % 3}` }
    const headers = { trace: `${index}` }
    const opts = { priority: this.#hasKeys ? undefined : -2, attempts: 9 }
    const priority = this.#hasKeys ? 'normal' : 'high'
    const all = { ...place, ...opts, headers, delay: index % 2 === 0 ? 500 : undefined }
    const flow = [
      { ref: 'first', queue: ends, data: index },
      { ref: 'order', queue: this.#queue, data: { index }, dependsOn: ['first'], opts: all },
    ] as const
    const { id } =
      workflow.partsOf('job.dependencies').length > 0
        ? (await this.#kafka.addFlow(flow)).jobs.order
        : await this.#queue.add('order', { index }, all)
    workflow.id = id
    workflow.onProgress = () => void checkProgress(this.#queue, workflow)
    workflow.fields = { ...place, id, name: 'order', headers, opts, priority, version: 1 }
    while ((await this.#queue.getJob(id)) === undefined) await this.#clock.sleep(10)
    for (const { name } of workflow.partsOf('step.waitForEvent')) await this.#decide(workflow, name)
    await this.#sendMessages(workflow)
  }

  async #decide({ id }: Workflow, part: string): Promise<void> {
    for (const what of ['withdraw', 'approve'])
      await this.#queue.signal(id, `${part} ${what}`, what)
  }

  /** As many as the workflow still needs, unless it has ended again. */
  async #sendMessages(workflow: Workflow): Promise<void> {
    const readers = ['wait.event', 'step.waitForAnyEvent'].flatMap(use => workflow.partsOf(use))
    while (workflow.messages.length < words.length * readers.length) {
      const message = ++this.#messages
      if (!(await this.#queue.signal(workflow.id, 'message', message, { repeat: true }))) return
      workflow.messages.push(message)
    }
  }

  async #cancel(workflow: Workflow, children: boolean): Promise<void> {
    const { steps } = await inspect(this.#queue, workflow)
    workflow.history.push(children ? 'cancel with children' : 'cancel')
    await this.#queue.cancel(workflow.id, { children })
    for (const { child, name } of children ? steps : []) {
      if (child === undefined) continue
      await this.#clock.sleep(300)
      const { finishedAt } = (await this.#children.getJob(child.id)) ?? {}
      workflow.must('STEP-22', finishedAt !== undefined, `the job of ${name} was not cancelled`)
    }
  }

  /** Retries a job that has ended badly, in the first way that is accepted. True if completed. */
  async #repair(workflow: Workflow): Promise<boolean> {
    const job = await inspect(this.#queue, workflow)
    if (job.state !== 'dead' && job.state !== 'cancelled') return job.state === 'completed'
    if (this.#random.chance(0.7) && (await this.#retry(workflow, undefined))) return false
    const begun = workflow.parts.filter(part => job.steps.some(({ name }) => name === part.name))
    for (let at = begun.length - 1 - this.#random.below(2); at >= 0; at--) {
      if (await this.#retryFrom(workflow, job, at)) break
    }
    return false
  }

  async #retry(workflow: Workflow, from: string | undefined): Promise<boolean> {
    workflow.history.push(from === undefined ? 'retry' : `retry from ${from}`)
    return await this.#queue.retry(workflow.id, { from }).catch(error => {
      if (error.code !== 'INVALID_RECORD_STATE') throw error
      workflow.history.push('refused')
      return false
    })
  }

  /** Only the signals that repeated waits have read are sent again. */
  async #retryFrom(workflow: Workflow, { steps }: JobDetails, at: number): Promise<boolean> {
    const parts = workflow.parts.slice(at)
    // The job must not go on before the record has changed.
    await this.#queue.pause()
    const isAccepted = await this.#retry(workflow, parts[0]?.name)
    for (const part of isAccepted ? parts : []) {
      const own = steps.filter(({ name }) => name.startsWith(`${part.name} `))
      const read = own.filter(({ kind }) => kind === 'event').map(({ value }) => value)
      part.got.clear()
      part.repeats += 1
      workflow.messages = workflow.messages.filter(message => !read.includes(message))
      if (read.includes('withdraw')) await this.#decide(workflow, part.name)
    }
    await this.#sendMessages(workflow)
    await this.#queue.resume()
    return isAccepted
  }

  /** The new build starts before the old one stops. */
  async #deploy(version: number, crashes: boolean): Promise<void> {
    const { kafka, node, clock } = this.#start()
    const queue = await this.#open(kafka, version)
    const [mode, errors] = [this.#mode, { Declined: class Declined extends Error {} }]
    const shared = { clock, mode, limit: limiter(2), ...errors }
    const handler = workflowHandler(this.#workflows, shared)
    queue
      .worker(inMode(mode, handler), { concurrency: workflowCount, stopBetweenSteps: true, errors })
      .on('error', () => {})
    await this.#clock.sleep(this.#random.below(300))
    this.#note(`${crashes ? 'crash' : 'deploy'} to ${version}`)
    await this.#stopBuild(crashes)
    this.#stopBuild = crashes => (crashes ? node.crash('process') : queue.close())
    this.#version = version
  }

  async #restartBroker(): Promise<void> {
    this.#note('broker crash')
    this.#cluster.crash(1, 'process')
    this.#cluster.start(1)
    await Promise.all([this.#queue.getJobCounts(), this.#children.getJobCounts()])
  }

  #note(action: string): void {
    for (const { history } of this.#workflows) history.push(action)
  }

  #open(kafka: Kafka, version: number): Promise<Queue> {
    const state = this.#hasKeys ? json() : undefined
    return kafka.queue('orders', { ...settings, state, version })
  }

  #start() {
    const node = this.#cluster.world.node(`machine-${this.#machines++}`)
    const env = node.start()
    return { kafka: new Kafka({ brokers: 'broker-1:9092', env }), node, clock: env.clock }
  }
}
