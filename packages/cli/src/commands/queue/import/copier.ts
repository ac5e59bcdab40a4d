// Copies the jobs and schedulers of queues in Redis to their job stores, a few megabytes at a time.

import { type Kafka, KafkaError } from '@klamm/client'
import {
  encoded,
  failureOf,
  isDenial,
  Links,
  newJobOf,
  parentOf,
  positive,
  Session,
  schedulerOptions,
  splitLast,
} from '@klamm/client/internal/bullmq'
import type { BullmqCommand, BullmqParent, BullmqPast } from '@klamm/protocol/bullmq'
import {
  lists,
  pendingIdOf,
  Refusal,
  type SourceChild,
  type SourceJob,
  type SourceQueue,
  type Survey,
} from './source-queue.ts'

/** How long a queue remembers what it has taken, so that a repeat copies nothing twice. */
const keepMs = 30 * 86_400_000
/** The jobs of one step: at most this many, and about this long by the previous step's average. */
const [stepJobs, stepLength, firstStepJobs] = [500, 4 * 1024 * 1024, 16]
/** Children are near their siblings, so a few parents are enough to remember. */
const rememberedParents = 10_000
/** Ends the walk up a flow whose jobs are each other's parents. */
const flowDepth = 1_000

export interface Tally {
  jobs: number
  schedulers: number
  /** Copies that got another id, because a job in Klamm had theirs. */
  renumbered: number
  /** Jobs and schedulers that Klamm has, or has had. */
  skipped: number
  refused: number
}

export interface CopyListener {
  progressed(count: number): void
  renumbered(queue: SourceQueue, from: string, to: string): void
  /** A listed job has no data. It counts as skipped, unless this throws a Refusal. */
  missing(queue: SourceQueue, id: string): void
  refused(queue: SourceQueue, what: string, reason: string): void
}

type Add = BullmqCommand<'add'>

export class Copier implements AsyncDisposable {
  readonly tallies: ReadonlyMap<SourceQueue, Tally>
  readonly #queues: ReadonlyMap<string, SourceQueue>
  readonly #session: Session
  readonly #listener: CopyListener
  /** Whether a parent is in Klamm; false if it has completed or is gone. */
  readonly #parents = new Map<string, Promise<boolean>>()
  /** Whether a worker may finish a child during the import. */
  #hasWorkers = false

  constructor(kafka: Kafka, queues: readonly SourceQueue[], listener: CopyListener) {
    const none = { jobs: 0, schedulers: 0, renumbered: 0, skipped: 0, refused: 0 }
    this.tallies = new Map(queues.map(queue => [queue, { ...none }]))
    this.#queues = new Map(queues.map(queue => [queue.qualifiedName, queue]))
    this.#session = new Session(new Links(kafka))
    this.#listener = listener
  }

  /**
   * Creates the queue, and sets its counters, and the limits that it does not have yet. Resolves
   * with false if the queue has had other jobs in Klamm.
   */
  async prepare(queue: SourceQueue, { limits }: Survey): Promise<boolean> {
    const { qualifiedName } = queue
    const link = this.#session.link(qualifiedName)
    const present = await link.query({ get: 'overview' })
    this.#hasWorkers ||= await link
      .wait(() => ({ for: 'clients' }), 0, link.core.scope.signal)
      .then(
        clients => clients.some(({ concurrency }) => concurrency !== undefined),
        () => true, // A user who may only add jobs cannot know.
      )
    const fields = limits.filter(([name]) => !new Map(present.fields).has(name))
    if (fields.length > 0) await this.#session.run(qualifiedName, { do: 'setMeta', fields })
    const command = { do: 'importQueue', keepMs, ...(await queue.counters()) } as const
    return Boolean((await this.#session.run(qualifiedName, command)).value)
  }

  /** Copies a key of Redis if it is a deduplication key that expires. Its job may be gone. */
  async copyKey(key: string): Promise<void> {
    const queue = [...this.#queues.values()].find(each =>
      key.startsWith(`${each.qualifiedName}:de:`),
    )
    if (queue === undefined) return
    const id = key.slice(`${queue.qualifiedName}:de:`.length)
    const found = await queue.expiring(`de:${id}`)
    if (found === undefined) return
    const command = { do: 'importKey', id, jobId: found.value, ttl: found.ttl } as const
    const result = await this.#session.run(queue.qualifiedName, command).catch(refusalOf)
    if (result instanceof Refusal) this.#count(queue, 'deduplication key', [id], [result])
  }

  async copy(queue: SourceQueue, { counts }: Survey): Promise<void> {
    for (let start = 0; start < counts.schedulers; start += firstStepJobs) {
      const ids = await queue.schedulerIds(start, start + firstStepJobs)
      const copies = ids.map(id => this.#copyScheduler(queue, id).catch(refusalOf))
      this.#count(queue, 'scheduler', ids, await Promise.all(copies))
    }
    let sending: Promise<void> | undefined
    for (const list of lists) {
      const state = list === 'paused' ? 'wait' : list
      for (let [start, step] = [0, firstStepJobs]; start < counts[list];) {
        const end = Math.min(start + step, counts[list])
        const ids = await queue.ids(list, start, end)
        let length = 1
        const read = async (id: string): Promise<Add | undefined> => {
          const job = await queue.job(id, state)
          if (job === undefined) return void this.#listener.missing(queue, id)
          length += lengthOf(job)
          return await this.#commandFor(queue, job, 0)
        }
        const commands = await Promise.all(ids.map(id => read(id).catch(refusalOf)))
        await sending
        // The next step is read meanwhile, and its `await` reports a failure.
        sending = this.#sendAll(queue, ids, commands)
        sending.catch(() => {})
        const fitting = Math.ceil((ids.length * stepLength) / length)
        ;[start, step] = [end, Math.max(1, Math.min(fitting, 2 * step, stepJobs))]
      }
    }
    await sending
  }

  async #sendAll(
    queue: SourceQueue,
    ids: readonly string[],
    commands: readonly (Add | Refusal | undefined)[],
  ): Promise<void> {
    const sent = commands.map(each =>
      each === undefined || each instanceof Refusal
        ? each
        : this.#send(queue, each).catch(refusalOf),
    )
    this.#count(queue, 'job', ids, await Promise.all(sent))
  }

  /** An item counts as skipped here, and its copy takes that back: a parent's can come earlier. */
  #count(queue: SourceQueue, kind: string, ids: readonly string[], outcomes: unknown[]): void {
    const tally = this.#tallyOf(queue)
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome instanceof Refusal) {
        tally.refused += 1
        this.#listener.refused(queue, `${kind} ${ids[i]}`, outcome.message)
      } else tally.skipped += 1
    }
    this.#listener.progressed(ids.length)
  }

  #countCopy(queue: SourceQueue, kind: 'jobs' | 'schedulers'): void {
    this.#tallyOf(queue)[kind] += 1
    this.#tallyOf(queue).skipped -= 1
  }

  #tallyOf(queue: SourceQueue): Tally {
    return this.tallies.get(queue) as Tally
  }

  async #send(queue: SourceQueue, command: Add): Promise<void> {
    const result = await this.#session.link(queue.qualifiedName).command(command)
    if (isDenial(result)) throw new Refusal('a job in Klamm has its id, which its flow needs')
    if (result.value === null) return
    this.#countCopy(queue, 'jobs')
    if (result.value === command.job.id) return
    this.#tallyOf(queue).renumbered += 1
    this.#listener.renumbered(queue, `${command.job.id}`, `${result.value}`)
  }

  async #copyScheduler(queue: SourceQueue, id: string): Promise<void> {
    const found = await queue.scheduler(id)
    const { name, pattern, tz, every, offset, limit, startDate, endDate, template } = found
    const next = found.next ?? 0
    const scheduler = {
      ...{ id, name, pattern, tz, every, offset, limit, startDate, endDate, next },
      data: encoded(JSON.stringify(template?.data === undefined ? {} : template.data)),
      options: schedulerOptions(template?.opts ?? {}),
      jobId: pendingIdOf(id, next),
      iterations: found.iterationCount ?? 1,
    }
    const command = { do: 'importScheduler', scheduler, token: `scheduler ${id}`, keepMs } as const
    const { value } = await this.#session.run(queue.qualifiedName, command)
    if (value) this.#countCopy(queue, 'schedulers')
  }

  async #commandFor(queue: SourceQueue, source: SourceJob, depth: number): Promise<Add> {
    const { id, json, deduplication } = source
    const children = await Promise.all(source.children.map(child => this.#childOf(child)))
    const job = {
      ...newJobOf(json, id),
      // These can have changed since the job was added with its options.
      delay: positive(json.delay),
      priority: positive(json.priority),
      deduplication,
      parent: await this.#parentOf(queue, source, depth),
    }
    const { processedBy, deduplicationId } = json
    const past = {
      ...pastOf(source),
      processedBy,
      deduplicationId,
      children: children.length > 0 ? children : undefined,
    }
    return { do: 'add', job, past }
  }

  async #childOf({ set, key, value }: SourceChild) {
    const [queue, id] = splitLast(key)
    if (set === 'unprocessed') this.#queueOf(queue, `its child ${id}`)
    const topic = await this.#session.link(queue).topic()
    return { set, topic, queue, id, value: set === 'processed' ? encoded(value || 'null') : value }
  }

  #queueOf(qualifiedName: string, whose: string): SourceQueue {
    const queue = this.#queues.get(qualifiedName)
    if (queue !== undefined) return queue
    throw new Refusal(`${whose} is in the queue ${qualifiedName}, which is not part of this import`)
  }

  /** Copies the parent first, so that it is there when a worker finishes the child. */
  async #parentOf(
    { qualifiedName }: SourceQueue,
    { json: { parent } }: SourceJob,
    depth: number,
  ): Promise<BullmqParent | undefined> {
    if (parent === undefined) return undefined
    const id = `${parent.id}`
    const queue = this.#queueOf(parent.queueKey, `its parent ${id}`)
    if (depth >= flowDepth) throw new Refusal(`its flow has more than ${flowDepth} levels`)
    // With the depth in the key, no copy can wait for itself.
    const key = `${depth} ${parent.queueKey}:${id}`
    if (this.#parents.size >= rememberedParents) this.#parents.clear()
    const copied = this.#parents.get(key) ?? this.#copyParent(queue, id, depth + 1)
    this.#parents.set(key, copied)
    if (!(await copied)) return undefined
    return parentOf(parent, await this.#session.link(parent.queueKey).topic(), qualifiedName)
  }

  async #copyParent(queue: SourceQueue, id: string, depth: number): Promise<boolean> {
    try {
      const state = await queue.stateOf(id)
      // Copied now, it would lose its place in its list.
      if (state !== 'waiting-children' && !this.#hasWorkers) return state !== undefined
      const job = state && (await queue.job(id, state))
      if (job !== undefined) await this.#send(queue, await this.#commandFor(queue, job, depth))
      return job !== undefined
    } catch (error) {
      // The parent's own turn reports the reason.
      refusalOf(error)
      throw new Refusal(`its parent ${id} in the queue ${queue.name} is not copied`)
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#session.close(true)
  }
}

function pastOf({ id, state, json, logs, dueAt, isPending, next }: SourceJob): BullmqPast {
  const { timestamp, progress, failedReason, stacktrace, processedOn, deferredFailure } = json
  return {
    token: `${timestamp} ${id}`,
    ...{ keepMs, processedOn, deferredFailure, dueAt },
    attemptsMade: json.attemptsMade,
    attemptsStarted: json.attemptsStarted,
    stalls: positive(json.stalledCounter),
    progress: progress === 0 ? undefined : encoded(JSON.stringify(progress)),
    failure: (failedReason ?? stacktrace) ? failureOf({ failedReason, stacktrace }) : undefined,
    failedOn: state === 'failed' ? (json.finishedOn ?? timestamp) : undefined,
    completed:
      state === 'completed'
        ? { on: json.finishedOn ?? timestamp, result: encoded(json.returnvalue || 'null') }
        : undefined,
    logs: logs.length > 0 ? logs : undefined,
    next: next && newJobOf(next, next.id),
    waitsForChildren: state === 'waiting-children' || undefined,
    isPending: (isPending && state !== 'failed') || undefined,
  }
}

function lengthOf({ json, logs, children }: SourceJob): number {
  const texts = [
    json.data,
    json.stacktrace,
    json.returnvalue,
    ...logs,
    ...children.map(each => each.value ?? each.key),
  ]
  return texts.reduce((sum, text) => sum + (text?.length ?? 0), 0)
}

/** Returns what is wrong with one item. Any other error ends the import. */
function refusalOf(error: unknown): Refusal {
  if (error instanceof Refusal) return error
  const codes: readonly string[] = ['MESSAGE_TOO_LARGE', 'ERR_INVALID_ARGUMENT']
  if (!KafkaError.is(error) || !codes.includes(error.code)) throw error
  return new Refusal(error.message.replace(/^queue \S+: /, ''))
}
