// Finds the points of one process: the starts and ends of its handlers, real calls, sends and
// steps. The client reports them on diagnostics channels that belong to this process alone.

import { AsyncLocalStorage } from 'node:async_hooks'
import { Buffer } from 'node:buffer'
import type { Network } from '@klamm/base/env'
import { apiNameOf, diagnostics, type ProcessEvent, queueNameOf } from '@klamm/client/internal'
import type { ClientProbe, ProbedBackend } from '@klamm/client/internal/simulation'
import type { Ranks } from './aim.ts'
import { watchBullmq } from './bullmq-points.ts'
import { callPlace } from './call-place.ts'
import { caller } from './node-globals.ts'
import type { ProcessFaults } from './process-faults.ts'
import type { GuardedProcess, RealWork } from './replay-guard.ts'
import { textOf, type Work } from './run-faults.ts'

/** The code of one call of a handler, of one of its steps, or outside all handlers. */
interface Scope {
  readonly work?: Work | undefined
  readonly step?: string
  /** How many calls of each kind it has made. */
  readonly counts: Map<string, number>
  /** Settles when its latest real call has its result. Results keep the order of the calls. */
  latest?: Promise<unknown>
}

/** A fault gets a high rank where one at a neighbouring point does nearly the same. */
const ranks = {
  start: { kill: 0.9, pause: 1.5 },
  beforeReal: { kill: 0.3, pause: 0.1, delay: 0.1 },
  beforeSend: { kill: 0.3 },
  afterCall: { kill: 0, pause: 2.5, delay: 0.6 },
  betweenSteps: { kill: 0.8, pause: 2.5 },
  end: { kill: 0.1 },
} as const
/** The later calls of a loop share one point. */
const ordinals = ['1st', '2nd', '3rd', '4th', '5th', '6th', '7th', '8th']
const realCallMs = { least: 0.2, most: 8 }
/** A new group waits this long for more members, and once more if one has come. */
const initialRebalanceDelayMs = 3_000
const beforeCommit = 'between the return of the handler and its commit'
const scopes = new AsyncLocalStorage<Scope>()

export class ProcessPoints implements ClientProbe {
  readonly diagnostics: typeof diagnostics
  readonly #faults: ProcessFaults
  readonly #outside: Scope = { counts: new Map() }
  /** The body of a `for await` loop cannot get an async context, so the latest stands for all. */
  #loop: Scope | undefined
  #holdsWrites = false

  constructor(faults: ProcessFaults) {
    this.#faults = faults
    const { consumerProcess, producerSend, jobStep, consumerJoin } = diagnostics
    const publish = (event: { groupId: string; memberId: string }): void => {
      faults.memberships.set(event.memberId, event.groupId)
      faults.run.busy()
      consumerJoin.publish(event)
    }
    this.diagnostics = {
      ...diagnostics,
      consumerProcess: around(consumerProcess, (call, event) => this.#handle(call, event)),
      producerSend: around(producerSend, (call, { topic }) => this.#send(call, topic)),
      jobStep: around(jobStep, (call, { name }) => this.#step(call, name)),
      consumerJoin: { hasSubscribers: true, publish } as typeof consumerJoin,
    }
  }

  /** A send is held up in its connection, so the client's own order and `flush` stay true. */
  networkOver(network: Network): Network {
    const connect: Network['connect'] = async (address, signal) => {
      const stream = await network.connect(address, signal)
      const write = stream.write.bind(stream)
      let isHeld = false
      stream.write = chunks => {
        const api = apiNameOf(Buffer.concat(chunks, 6).readInt16BE(4))
        if (api === 'JoinGroup') this.#joining()
        isHeld ||= this.#holdsWrites && (api === 'Produce' || api === 'AlterJobs')
        return isHeld || write(chunks)
      }
      return stream
    }
    return { connect, listen: network.listen.bind(network) }
  }

  real<T>(work: RealWork<T>, real: GuardedProcess['real']): Promise<T> {
    const [faults, scope] = [this.#faults, this.#scope]
    if (caller() === undefined || faults.isDead) return real(work)
    const { locks, realError } = faults.run.plan
    const isEdge = scope.work !== undefined && scope.step === undefined && scope.counts.size === 0
    // It would take a lock just before its kill.
    if (isEdge && locks.areExpected && faults.state === 'doomed') return new Promise(() => {})
    const [name, place] = [nextCall(scope, 'real() call'), callPlace()]
    const mayFail = (others: Ranks, fail: number): Ranks =>
      realError ? { ...others, fail } : others
    const before = { stalls: true, isEdge, place }
    // The work of a promise has already begun.
    const { kind, resumed } =
      typeof work === 'function'
        ? faults.pass(`before ${name}`, scope.work, mayFail(ranks.beforeReal, 0), before)
        : {}
    const earlier = scope.latest
    const start = (): Promise<T> => real(work, place)
    const result =
      kind === 'fail'
        ? (resumed as Promise<never>)
        : (resumed?.then(start) ?? start()).finally(async () => {
            if (faults.isDead) return
            const after = mayFail(ranks.afterCall, 0.5)
            const { share, resumed } = faults.pass(`after ${name}`, scope.work, after, { place })
            // Another program would run into the lock, and an earlier call may be waiting for it.
            if (locks.areExpected) return
            await (resumed ?? faults.sleep(realCallMs.least + share ** 3 * realCallMs.most))
            await earlier
          })
    if (kind !== 'kill' && kind !== 'fail') scope.latest = result.catch(() => {})
    // A rejection that the program ignores must still count as unhandled.
    return result.then()
  }

  watchBullmq(backend: ProbedBackend): void {
    const faults = this.#faults
    const { run, name } = faults
    watchBullmq(backend, {
      begin: work => void this.#begin(work),
      process(call) {
        const scope: Scope = { counts: new Map() }
        return scopes.run(scope, call, work => Object.assign(scope, { work }))
      },
      async end(work, failure, commit) {
        if (!failure) await faults.pass(beforeCommit, work, ranks.end, { isEdge: true }).resumed
        const answer = await commit().catch((error: unknown) => {
          run.ended(name, work, textOf(Object(error).message))
          throw error
        })
        // A job that has no children to wait for continues.
        if (answer !== false) run.ended(name, work, failure)
        return answer
      },
      send: (call, queue) => (caller() === undefined ? call() : this.#send(call, queue)),
    })
  }

  watch(source: { take(): unknown; finish(): void }, groupId: string | undefined): void {
    const { take, finish } = source
    let work: Work | undefined
    source.take = () => {
      const item = take.call(source)
      // `Consumer.partitions` yields streams.
      if (item === undefined || 'next' in Object(item)) return item
      const { topic, partition, messages = [item] } = Object(item)
      work = workOf({ groupId, topic, partition, messages })
      this.#loop = this.#begin(work)
      return item
    }
    source.finish = () => {
      if (this.#loop?.work === work) this.#loop = undefined
      if (work !== undefined) void this.#end(work)
      work = undefined
      finish.call(source)
    }
  }

  /** A consumer that waits for its partitions is not idle, so `heal` must not end the faults. */
  #joining(): void {
    const { run } = this.#faults
    run.busy()
    run.scheduler.after(initialRebalanceDelayMs, () => run.busy())
  }

  get #scope(): Scope {
    return scopes.getStore() ?? this.#loop ?? this.#outside
  }

  #handle(call: Call, event: ProcessEvent): Promise<unknown> {
    const work = workOf(event)
    const scope = this.#begin(work)
    const result = scopes.run(scope, call)
    // A worker calls its handler after this.
    const { around } = event
    event.around = handler => scopes.run(scope, () => around(handler))
    return result.then(
      value => this.#end(work)?.then(() => value) ?? value,
      (error: unknown) => {
        void this.#end(work, textOf(Object(error).message || error))
        throw error
      },
    )
  }

  #begin(work: Work): Scope {
    if (!this.#faults.isDead) this.#faults.run.began(this.#faults.name, work)
    this.#faults.pass('at the first await of the handler', work, ranks.start)
    return { work, counts: new Map() }
  }

  #end(work: Work, failure?: string): Promise<void> | undefined {
    if (this.#faults.isDead) return new Promise(() => {})
    const resumed = failure
      ? undefined
      : this.#faults.pass(beforeCommit, work, ranks.end, { isEdge: true }).resumed
    if (resumed === undefined) this.#faults.run.ended(this.#faults.name, work, failure)
    return resumed
  }

  #send(call: Call, topic: string): Promise<unknown> {
    const [faults, scope] = [this.#faults, this.#scope]
    const name = nextCall(scope, `send to ${topic}`)
    faults.run.busy()
    this.#mayHold(`before ${name} arrived`, scope)
    return call().finally(() => faults.pass(`after ${name}`, scope.work, ranks.afterCall).resumed)
  }

  #step(call: Call, step: string): Promise<unknown> {
    const scope: Scope = { work: this.#scope.work, step, counts: new Map() }
    const pass = (when: string): Promise<void> | undefined =>
      this.#faults.pass(`${when} the step ${step}`, scope.work, ranks.betweenSteps).resumed
    const run = (): Promise<unknown> => {
      this.#mayHold(`before the result of the step ${step} was stored`, scope)
      return scopes.run(scope, call)
    }
    return (pass('before')?.then(run) ?? run()).finally(() => pass('after'))
  }

  #mayHold(where: string, { work }: Scope): void {
    if (this.#faults.pass(where, work, ranks.beforeSend, { stalls: true }).kind)
      this.#holdsWrites = true
  }
}

type Call = () => Promise<unknown>
type Tracing<Event> = { tracePromise(call: Call, event?: Event): Promise<unknown> }

/** A channel that also passes each call of simulated code through `wrap`. */
function around<Event, Channel>(
  channel: Channel & Tracing<Event>,
  wrap: (call: Call, event: Event) => Promise<unknown>,
): Channel {
  const tracePromise = (call: Call, event: Event): Promise<unknown> => {
    const traced: Call = () => channel.tracePromise(call, event)
    return caller() === undefined ? traced() : wrap(traced, event)
  }
  return { hasSubscribers: true, tracePromise } as Channel
}

function nextCall({ work, step, counts }: Scope, what: string): string {
  if (work === undefined) return `a ${what}`
  const count = counts.get(what) ?? 0
  counts.set(what, count + 1)
  const which = count < ordinals.length ? `its ${ordinals[count]}` : 'a later'
  return `${which} ${what}${step === undefined ? '' : ` in the step ${step}`}`
}

function workOf(event: Omit<ProcessEvent, 'clientId' | 'offset' | 'around'>): Work {
  const { groupId, topic, partition, messages, job } = event
  const group = groupId && groupId !== topic ? `, group ${groupId}` : ''
  const handler = job ? `${job.name} of ${queueNameOf(topic)}` : `${topic}${group}`
  // The jobs of a batch have neither ids nor offsets here.
  const ids = messages.map(each => job?.id ?? Object(each).offset ?? `${each.value}`)
  const more = messages.length > 1 ? ` and ${messages.length - 1} more` : ''
  const text = `${textOf(messages[0]?.value ?? messages[0]?.key)}${more}`
  return { handler, ids: ids.map(id => `${handler} ${partition} ${id}`), text, job }
}
