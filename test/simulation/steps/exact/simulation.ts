// Runs the random handlers of a scenario on a real broker in virtual time. Workers
// are killed, closed and deployed, jobs are cancelled, and one deploy changes the handlers' steps.

import type { Clock } from '@klamm/base/env'
import { type JobDetails, Kafka, type OutputEntry, type Queue } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../../violation.ts'
import { childQueue } from '../programs.ts'
import { queueOptions, workOnChildren } from '../simulation.ts'
import { checkEdited, checkJob } from './checker.ts'
import { eventsOf, History, type Note, type Run } from './history.ts'
import { changeOf, partsIn } from './programs.ts'
import type { Edit, Interruption, Scenario } from './scenario.ts'
import { type Build, queueName, Service, type Surroundings, slowMs } from './service.ts'

const dayMs = 86_400_000
/** Varying awaits are short from then on, so that the simulation ends. */
const longAwaitsUntilMs = 400_000
/** A job that needs more runs than this makes no progress. */
const maxRuns = 100

/** Rejects with a Violation. Resolves with what the handlers have seen. */
export async function simulateExact(scenario: Scenario): Promise<History[]> {
  const world = new SimWorld({ seed: scenario.seed })
  const config = new Map([['default.replication.factor', '1']])
  const cluster = new SimCluster({ world, brokerIds: [1], config })
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const site = new Site(cluster, scenario)
  const ends = await world.scheduler.settle(site.run(), 7_200_000 + 25 * scenario.longestMs)
  for (const { error } of cluster.failures) throw error
  for (const end of ends) await checkJob(...end)
  return [...site.histories.values()]
}

class Site implements Surroundings {
  readonly scenario: Scenario
  readonly histories: ReadonlyMap<string, History>
  isUnderWay = false
  readonly #cluster: SimCluster
  readonly #kafka: Kafka
  readonly #clock: Clock
  readonly #startMs: number
  readonly #interruptions: Scenario['interruptions'][number][]
  #queue!: Queue
  #service: Service | undefined
  #build: Build = { unmarks: true, has: ['listed', 'unlisted'], lists: [] }
  /** Deploys and interruptions take turns. */
  #deploying: Promise<void> | undefined
  readonly #background: Promise<unknown>[] = []
  #machines = 0
  #firsts = 0
  /** The time of the last event, or the end of the last ordinary await. */
  #busyUntilMs = 0

  constructor(cluster: SimCluster, scenario: Scenario) {
    const env = cluster.world.node('operator').start()
    this.scenario = scenario
    this.histories = new Map(scenario.programs.map(([id, each]) => [id, new History(id, each)]))
    this.#cluster = cluster
    this.#kafka = new Kafka({ brokers: 'broker-1:9092', env })
    this.#clock = env.clock
    this.#startMs = env.clock.monotonicMs()
    this.#interruptions = [...scenario.interruptions]
  }

  get #nowMs(): number {
    return this.#clock.monotonicMs() - this.#startMs
  }

  async run(): Promise<Parameters<typeof checkJob>[]> {
    const histories = [...this.histories.values()]
    workOnChildren(await this.#kafka.queue(childQueue, queueOptions))
    await this.#checkUnmarked()
    this.isUnderWay = true
    await Promise.all(histories.map(history => this.#add(history)))
    await this.#clock.sleep(this.scenario.changeMs)
    await (this.scenario.edit ? this.#edit(this.scenario.edit) : this.#changeSteps())
    await this.#untilQuiet()
    await Promise.all(this.#background)
    await this.#checkLimiter()
    return await Promise.all(histories.map(history => this.#endOf(history)))
  }

  note(history: History, run: Run, note: Note): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#nowMs)
    if (!history.add(run, note, this.#nowMs)) return
    if (history.firsts.size === history.program.cancelAt) {
      this.#background.push(this.#queue.cancel(history.id))
    }
    const [at = 0, kind] = this.#interruptions[0] ?? []
    if (++this.#firsts < at * this.histories.size || !kind || this.#deploying) return
    this.#interruptions.shift()
    this.#background.push(this.#deploy({}, kind))
  }

  awaiting(wantedMs: number): number {
    const ms = this.#nowMs > longAwaitsUntilMs ? Math.min(wantedMs, slowMs) : wantedMs
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#nowMs + ms)
    return ms
  }

  async #changeSteps(): Promise<void> {
    await this.#deploy({ has: ['added'], lists: ['listed'] })
    void this.#service?.occupyLimiter(slowMs)
    for (const { id } of this.histories.values()) await this.#queue.signal(id, 'deployed')
    await this.#untilQuiet()
    await this.#checkHeld()
    await this.#deploy(
      this.scenario.rollsBack
        ? { has: ['listed', 'unlisted'], lists: ['added'] }
        : { has: [], lists: ['listed', 'unlisted', 'added'] },
    )
  }

  async #edit(edit: Edit): Promise<void> {
    const histories = [...this.histories.values()]
    // The order that the guide teaches, with a rollback of each deploy.
    const order = ['disabled', undefined, 'disabled', 'patch', 'disabled'] as const
    for (const each of edit === 'patch' ? order : []) {
      await this.#deploy({ edit: each })
      if (each === 'patch')
        for (const { id } of histories.slice(histories.length >> 1))
          await this.#queue.signal(id, 'deployed')
      await this.#clock.sleep(200)
    }
    await this.#deploy({ edit, ...(edit === 'rename' && { has: [] }), lists: [] })
    for (const { id } of histories) await this.#queue.signal(id, 'deployed')
    if (edit === 'rename') await this.#clock.sleep(400_000)
    await this.#untilQuiet()
    for (const history of histories)
      checkEdited(history, (await this.#queue.getJob(history.id)) as JobDetails, edit)
    if (edit !== 'patch')
      await this.#deploy({ edit: undefined, has: ['listed', 'unlisted'], lists: [] })
    // A job that was held may only now begin its long sleep.
    if (edit === 'rename') await this.#clock.sleep(400_000)
  }

  /** A job that has begun without the mark keeps plain JSON values. */
  async #checkUnmarked(): Promise<void> {
    await this.#deploy({})
    this.#queue = await this.#kafka.queue(queueName, { create: false })
    const job = await this.#queue.add('dates', null)
    await this.#clock.sleep(1_000)
    await this.#deploy({ unmarks: false })
    await this.#queue.signal(job.id, 'deployed')
    const types = await job.waitUntilFinished()
    demand('EXACT-4', types === 'string string', () => `an older job has got: ${types}`)
  }

  async #add({ id, program }: History): Promise<void> {
    // The deploy that renames a step comes during this back-off.
    const backoff =
      this.scenario.edit === 'rename' ? ({ type: 'fixed', delay: 100_000 } as const) : undefined
    await this.#queue.add('program', null, { jobId: id, backoff })
    for (const part of partsIn(program.parts)) {
      if (!('signalMs' in part)) continue
      const send = () => this.#queue.signal(id, part.name, 'the signal')
      this.#background.push(this.#clock.sleep(part.signalMs ?? 0).then(send))
    }
  }

  async #deploy(change: Partial<Build>, how: Interruption = 'deploy'): Promise<void> {
    while (this.#deploying !== undefined) await this.#deploying
    this.#deploying = Promise.resolve().then(() => this.#replaceService(change, how))
    await this.#deploying
    this.#deploying = undefined
  }

  async #replaceService(change: Partial<Build>, how: Interruption): Promise<void> {
    const histories = [...this.histories.values()]
    if (how !== 'deploy') {
      for (const history of histories) history.isInterrupted = true
    }
    if (how === 'broker') {
      this.#cluster.crash(1, 'process')
      return void this.#cluster.start(1)
    }
    if (how === 'kill') this.#service?.kill()
    else if (this.#service) this.#background.push(this.#service.close(how === 'close' ? 0 : dayMs))
    this.#build = { ...this.#build, ...change }
    const node = this.#cluster.world.node(`machine-${this.#machines++}`)
    this.#service = new Service(node, this.#build, this)
    await this.#service.start()
  }

  /** Until all jobs have finished or are held, or nothing has happened for too long. */
  async #untilQuiet(): Promise<void> {
    this.awaiting(0)
    for (;;) {
      await this.#clock.sleep(Math.max(0, this.#busyUntilMs - this.#nowMs) + 20_000)
      for (const history of this.histories.values()) {
        history.must('EXACT-6', history.runs.length < maxRuns, 'the job is replayed without end')
      }
      const { counts, held } = await this.#queue.getSummary()
      const open = counts.active + counts.suspended + counts.waiting + counts.delayed
      // A worker waits longer for a handler that has been slow before.
      const quietMs = open === (held?.jobs ?? 0) ? 15_000 : 10 * this.scenario.longestMs
      if (this.#nowMs - this.#busyUntilMs >= quietMs) return
    }
  }

  /** Only a changed step keeps a job from finishing, and the queue's summary names that step. */
  async #checkHeld(): Promise<void> {
    const summary = await this.#queue.getSummary()
    for (const history of this.histories.values()) {
      const { state, finishedAt, held } = (await this.#queue.getJob(history.id)) as JobDetails
      if (finishedAt !== undefined) continue
      history.must('EXACT-6', held !== undefined, `the job stays ${state}, and is not held`)
      const { step = '', reason } = held ?? {}
      // A step that was added keeps the handler from the stored ones after it.
      const isAdded = history.lastBegun.some(name => changeOf(name) === 'added')
      const isRight = isAdded || (reason === 'missing' && changeOf(step) === 'unlisted')
      history.must('EXACT-6', isRight, `the job is held for the ${reason} step ${step}`)
      const { jobs = 0, steps = [] } = summary.held ?? {}
      const isCut = steps.length === 10 && steps.reduce((sum, each) => sum + each.jobs, 0) < jobs
      const isNamed = isCut || steps.some(each => each.step === step)
      history.must('EXACT-2', isNamed, `the summary lacks ${step}: ${JSON.stringify(summary.held)}`)
      const hasEnded = eventsOf(history.runs.at(-1) as Run, 'runEnd').length > 0
      history.must('EXACT-3', hasEnded, 'the run of a held job has not ended')
    }
  }

  async #checkLimiter(): Promise<void> {
    // With a lost slot, the tasks would have to take turns.
    const all = this.#service?.occupyLimiter(1_000).then(() => true)
    const isFree = await Promise.race([all, this.#clock.sleep(1_500)])
    demand('EXACT-3', isFree === true, () => 'a run that has ended keeps a slot of the limiter')
  }

  async #endOf(history: History): Promise<Parameters<typeof checkJob>> {
    let valid: OutputEntry[] = []
    const onVoid = (isVoid: (entry: OutputEntry) => boolean): void => {
      valid = valid.filter(entry => !isVoid(entry))
    }
    for await (const entry of this.#queue.output(history.id, { follow: false, onVoid })) {
      valid.push(entry)
    }
    const job = (await this.#queue.getJob(history.id)) as JobDetails
    return [history, job, valid.map(({ value }) => value)]
  }
}
