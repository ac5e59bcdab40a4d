// Runs one random handler on real brokers in virtual time: once undisturbed, and then once for each
// thing that it does, with an interruption at that point. Or it is retried from each of its steps.

import { seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { json, Kafka, type Queue, UnrecoverableError } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { checkTrial, type Trial } from './checker.ts'
import { checkEffects, endsQueue, recordEnd } from './effects.ts'
import { inMode, isRehearsal, type Mode } from './modes.ts'
import { readOutput } from './output-checker.ts'
import {
  childQueue,
  type Event,
  innerSteps,
  interpret,
  type Program,
  programOf,
  stepsIn,
} from './programs.ts'
import { checkRetry, retryPoints } from './retry-checker.ts'

export type Interruption = 'kill' | 'close' | 'cancel' | 'leader' | 'retry'

export const queueOptions = { attempts: 8, backoff: false, partitions: 1 } as const

export const programOptions = { ...queueOptions, state: json() } as const

export function workOnChildren(children: Queue<boolean>): void {
  children.worker(({ data: fails, name }) => {
    if (fails) throw new UnrecoverableError(`the child ${name} has failed`)
    return `the child ${name}`
  })
}

/** Adds the job, and sends its signals. One that is due at once is sent before this resolves. */
export async function addJob<Data>(
  queue: Queue<Data>,
  data: Data,
  program: Program,
  clock: Pick<Clock, 'sleep'>,
  key: string,
): Promise<{ readonly id: string; readonly signals: Promise<unknown> }> {
  const { id } = await queue.add('program', data, { key })
  return { id, ...(await sendSignals(queue, id, program, clock, 'the signal')) }
}

async function sendSignals(
  queue: Pick<Queue, 'signal'>,
  id: string,
  program: Program,
  clock: Pick<Clock, 'sleep'>,
  text: string,
): Promise<{ readonly signals: Promise<unknown> }> {
  const late: Promise<unknown>[] = []
  for (const step of stepsIn(program).flatMap(each => [each, ...innerSteps(each)])) {
    if (step.is !== 'event' || step.signalMs === undefined) continue
    const send = () => queue.signal(id, step.name, `${text} ${step.name}`)
    if (step.signalMs === 0) await send()
    else late.push(clock.sleep(step.signalMs).then(send))
  }
  return { signals: Promise.all(late) }
}

/** The handler is replayed after each suspension, and only what is new there is a further point. */
export function pointsIn(events: readonly Event[]): number[] {
  const texts = events.map(event => JSON.stringify(event))
  return [...texts.keys()].filter(i => texts.indexOf(texts[i] as string) === i)
}

function callsOf(events: readonly Event[], name: string): number {
  return events.filter(event => event.is === 'call' && event.name === name).length
}

/** Rejects with a Violation. */
export async function simulateSteps(
  seed: number,
  kinds: readonly Interruption[],
  mode: Mode = 'marked',
): Promise<void> {
  const world = new SimWorld({ seed })
  const brokerIds = kinds.includes('leader') ? [1, 2, 3] : [1]
  const config = new Map([['default.replication.factor', `${brokerIds.length}`]])
  const cluster = new SimCluster({ world, brokerIds, config })
  for (const id of brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const program = programOf(seededRandom(seed))
  const site = new Site(cluster, program, mode)
  await world.scheduler.settle(site.open(), 60_000)
  const run = async (kind?: Interruption, point?: number): Promise<Trial> => {
    const trial = await world.scheduler.settle(site.trial(kind, point), 600_000)
    await checkTrial({ ...trial, label: `SEED=${seed}, ${kind} at event ${point}` })
    return trial
  }
  const { events } = await run()
  const points = pointsIn(events)
  for (const kind of kinds) {
    if (kind !== 'retry') for (const point of points) await run(kind, point)
    else {
      for (const from of retryPoints(program, events)) {
        await world.scheduler.settle(site.retry(from, `SEED=${seed}, retry from ${from}`), 600_000)
      }
    }
  }
}

class Site {
  readonly #cluster: SimCluster
  readonly #program: Program
  readonly #mode: Mode
  readonly #clock: Clock
  readonly #kafka: Kafka
  #queue!: Queue<null>
  #ends!: Queue
  #machines = 0

  constructor(cluster: SimCluster, program: Program, mode: Mode) {
    this.#cluster = cluster
    this.#program = program
    this.#mode = mode
    ;({ kafka: this.#kafka, clock: this.#clock } = this.#start())
  }

  async open(): Promise<void> {
    this.#queue = await this.#kafka.queue('programs', programOptions)
    this.#ends = await this.#kafka.queue(endsQueue)
    workOnChildren(await this.#kafka.queue(childQueue, queueOptions))
  }

  async trial(kind: Interruption | undefined, point: number | undefined): Promise<Trial> {
    const [program, queue, clock] = [this.#program, this.#queue, this.#clock]
    const events: Event[] = []
    let cancelledAt: number | undefined
    let interrupted: Promise<unknown> | undefined
    const { id, signals } = await addJob(queue, null, program, clock, `${kind} ${point}`)
    const work = async (): Promise<Queue> => {
      const { kafka, node, clock: own } = this.#start()
      let latest: object | undefined
      const interrupt = async (): Promise<unknown> => {
        if (kind === 'cancel') return await queue.cancel(id)
        if (kind === 'leader') return await this.#restartLeader()
        if (kind === 'close') await worker.close({ timeoutMs: 0 })
        else [latest] = [undefined, node.crash('process')]
        if (kind === 'close') await opened.close()
        working = work()
        return await working
      }
      const opened = await kafka.queue('programs', programOptions)
      const worker = opened.worker(
        inMode(this.#mode, (job, context) => {
          const { step, signal } = context
          signal.onabort = () => {
            if (signal.reason.code === 'ERR_JOB_CANCELLED') cancelledAt = events.length
          }
          latest = signal
          const note = (event: Event): void => {
            if (isRehearsal(context) && event.is !== 'call') return
            recordEnd(event, job.key, context)
            // A handler that is aborted or abandoned takes a path that is not stored.
            const isEffect = event.is === 'call' || event.is === 'done'
            if (latest === undefined || (!isEffect && (signal.aborted || latest !== signal))) return
            if (events.push(event) - 1 === point) interrupted = interrupt()
          }
          const calls = (name: string): number => callsOf(events, name)
          return interpret(program, {
            step,
            note,
            calls,
            sleep: ms => own.sleep(ms),
            log: job.log,
            write: job.write,
          })
        }),
      )
      worker.on('error', () => {})
      return opened
    }
    let working = work()
    const reading = readOutput(queue, id)
    reading.catch(() => {})
    await queue.waitUntilFinished(id, { timeoutMs: 120_000 }).catch(() => {})
    await Promise.all([signals, interrupted])
    const job = await queue.getJob(id)
    await checkEffects([queue, this.#ends], id, events, clock)
    await (await working).close()
    if (job?.finishedAt === undefined) await queue.cancel(id)
    const output = await reading
    return {
      program,
      label: '',
      events,
      job,
      output,
      cancelledAt,
      mayLoseCalls: kind !== undefined,
    }
  }

  /** The handler has no effects here: a job that has completed with some cannot be retried. */
  async retry(from: string, label: string): Promise<void> {
    const [program, queue, clock] = [this.#program, this.#queue, this.#clock]
    const events: Event[] = []
    const finish = async (signals: Promise<unknown>): Promise<Event[]> => {
      const first = events.length
      let latest: object | undefined
      const worker = queue.worker(
        inMode(this.#mode, (job, context) => {
          const { step } = context
          latest = isRehearsal(context) ? undefined : job
          const note = (event: Event): void => {
            if (latest === job || event.is === 'call' || event.is === 'done') events.push(event)
          }
          const calls = (name: string): number => callsOf(events, name)
          const { log, write } = job
          return interpret(program, { step, note, calls, sleep: ms => clock.sleep(ms), log, write })
        }),
      )
      worker.on('error', () => {})
      await queue.waitUntilFinished(id, { timeoutMs: 300_000 }).catch(() => {})
      await Promise.all([signals, worker.close()])
      // The losers of a race may still be running.
      await clock.sleep(1_000)
      return events.slice(first)
    }
    const { id, signals } = await addJob(queue, null, program, clock, label)
    const before = await finish(signals)
    // This job may have taken another path.
    if (!retryPoints(program, before).includes(from)) return
    await queue.retry(id, { from })
    const left = (await queue.getJob(id))?.steps.map(({ name }) => name) ?? []
    const after = await finish((await sendSignals(queue, id, program, clock, 'another')).signals)
    await checkRetry({ program, label, from, before, after, left, job: await queue.getJob(id) })
  }

  #start() {
    const node = this.#cluster.world.node(`machine-${this.#machines++}`)
    const env = node.start()
    const brokers = this.#cluster.brokerIds.map(id => `broker-${id}:9092`)
    return { kafka: new Kafka({ brokers, env }), node, clock: env.clock }
  }

  async #restartLeader(): Promise<void> {
    const cluster = this.#cluster
    const [topic] = await this.#kafka.admin().describeTopics([this.#queue.topic])
    const leader = topic?.partitions[0]?.leaderId as number
    cluster.crash(leader, 'process')
    cluster.start(leader)
    do await this.#clock.sleep(200)
    while (!(cluster.isReady() && cluster.isRedundant()))
  }
}
