// The commands of the scripts in `rules/scripts`; the README there describes them. A request is
// checked against its shape, and enters the rules where the broker's handler does.

import { Buffer } from 'node:buffer'
import { ScriptCommand, ScriptError } from '@klamm/base/testing'
import { textHeader } from '@klamm/protocol'
import type { Claim, JobOperation, JobOutcome, JobQueries, JobQuery } from '@klamm/protocol/jobs'
import { bullmqQueryShape, bullmqWaitShape, commandShape } from '../bullmq/core/requests.ts'
import { addProduced, ownLog } from '../rules/arrivals.ts'
import { claimJobs } from '../rules/claiming.ts'
import { noteFailureHandler } from '../rules/failure-jobs.ts'
import { renewLease } from '../rules/leases.ts'
import { applyOutcome, reconcile } from '../rules/outcomes.ts'
import { pendingWork } from '../rules/pending-work.ts'
import { answer, type ImmediateQuery, listInSteps } from '../rules/queries.ts'
import { alterJobs } from '../rules/sessions.ts'
import { operationShapeWith, outcomeShape, queryShapeWith } from '../serving/core/requests.ts'
import { refusalOf } from '../serving/core/shapes.ts'
import { producedJobOf } from '../serving/produced-jobs.ts'
import type { Instances } from '../state/instances.ts'
import { kinds } from '../state/keys.ts'
import type { Target } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import type { Worker } from '../state/workers.ts'
import { digits } from '../table/core/key-parts.ts'
import { defaultStore, ScriptCluster } from './script-cluster.ts'
import type { ScriptStore } from './script-store.ts'
import { base64Of, type Fields, fieldsOf, format, parseValue, pick, textOf } from './script-text.ts'

const operationShape = operationShapeWith(commandShape)
const queryShape = queryShapeWith(bullmqQueryShape, bullmqWaitShape)
const outcomes = ['completed', 'failed', 'released', 'suspended']

/** The latest claim of an id by a worker. */
interface KnownClaim {
  readonly id: string
  readonly worker: string
  readonly claim: Claim
  readonly on: ScriptStore
}

export class RulesScript {
  #cluster = new ScriptCluster()
  #claims: KnownClaim[] = []
  #offset = 0

  /** Returns the response, and then the jobs that have changed their states. */
  run(command: ScriptCommand): string {
    try {
      const lines = this.#setUp(command) ? [] : this.#request(command)
      this.#cluster.settle()
      return [...lines, ...this.#cluster.takeChanges()].join('\n') || 'ok'
    } catch (error) {
      // The rules refuse, and never throw. So no exception may be recorded as expected output.
      throw new ScriptError(`${command.position}: ${error}`, { cause: error })
    }
  }

  /** Returns false unless the command is about the stores' surroundings. */
  #setUp(command: ScriptCommand): boolean {
    if (command.name === 'start') [this.#cluster, this.#claims] = [new ScriptCluster(), []]
    const [cluster, { clock }] = [this.#cluster, this.#cluster]
    const ms = (key: string) => Number(parseValue(command.string(key, '0')))
    if (command.name === 'start' || command.name === 'queue') {
      const [name, count] = [command.string('name', 'q'), command.number('partitions', 1)]
      cluster.configure(name, count, textsOf(command))
    } else if (command.name === 'advance') cluster.advance(ms('by'))
    else if (command.name === 'clock') {
      clock.nowMs += ms('jump')
      clock.pendingJumpMs = ms('pending')
      if (ms('jump') > 0) clock.jumpedMs = clock.monotonicMs
    } else if (command.name === 'network') cluster.isConnected = command.boolean('up')
    else if (command.name === 'load') this.#storeOf(command).load(command.string('rows'))
    else if (command.name === 'instances') {
      const all = { count: 3, serving: [1, 2, 3], voters: [1, 2, 3], isr: [1, 2, 3], minIsr: 2 }
      const healthy: Instances = { ...all, holdMs: 600_000, demoted: [], away: [] }
      cluster.silent = command.list('silent', []).map(Number)
      cluster.instances = { ...healthy, ...fieldsOf(command) }
    } else if (command.name === 'failover') {
      const lost = command.list('loses', []).map(each => each.split('#'))
      this.#storeOf(command).failOver(
        lost.map(([kind, number]) => kinds[kind as keyof typeof kinds] + digits(Number(number))),
      )
    } else if (command.name === 'read') {
      const [names, compacts] = [command.list('events', []), command.list('compacts', [])]
      const late = command.number('late', 100)
      this.#storeOf(command).change(store => cluster.topic.read(store, names, late, compacts))
    } else return false
    return true
  }

  #request(command: ScriptCommand): string[] {
    const known = command.has('job') ? this.#claimOf(command) : undefined
    const on = known?.on ?? this.#storeOf(command)
    const shown = command.list('show', [])
    if (command.name === 'claim') return this.#claim(on, command, shown)
    if (command.name === 'produce') return this.#produce(on, command)
    let result: unknown
    if (command.name === 'pending') result = pendingWork(on.store)
    else if (command.name === 'query') result = query(on, command, known?.claim)
    else if (known && outcomes.includes(command.name)) result = endAttempt(known, command)
    else result = alter(on, command, known?.claim)
    const items = (result as Fields | null)?.items ?? result
    const lines = [items].flat().map(each => format(pick(each, shown)) || 'none')
    return lines.length === 0 ? ['none'] : lines
  }

  #claim(on: ScriptStore, command: ScriptCommand, shown: readonly string[]): string[] {
    return on.change(store => {
      const worker = renew(store, command.string('worker', 'w'), command.number('version', 0))
      const held = command.has('held') ? command.list('held') : undefined
      Object.assign(worker, { capacity: 100, ...fieldsOf(command) })
      noteFailureHandler(store, worker)
      if (held !== undefined) {
        const own = this.#claims.filter(each => each.worker === worker.id && held.includes(each.id))
        reconcile(
          store,
          worker,
          own.map(each => each.claim),
        )
      }
      const jobs = claimJobs(store, worker)
      for (const { id, claim } of jobs) {
        this.#claims = this.#claims.filter(each => each.id !== id || each.worker !== worker.id)
        this.#claims.push({ id, claim, worker: worker.id, on })
      }
      const details = jobs.map(job => ({ ...job, state: job.state && textOf(job.state) }))
      return [
        ...worker.revoked.splice(0).map(([number, , reason]) => `revoked #${number}: ${reason}`),
        ...(shown.length > 0 && jobs.length > 0
          ? details.map(job => `${job.id} ${format(pick(job, shown))}`.trim())
          : [jobs.map(({ id }) => id).join(', ') || 'none']),
      ]
    })
  }

  #produce(on: ScriptStore, command: ScriptCommand): string[] {
    const bytes = (name: string) => (command.has(name) ? Buffer.from(command.string(name)) : null)
    const [key, value] = [bytes('key'), bytes('value')]
    const headers = textsOf(command).map(([name, text]) => textHeader(name, text))
    const partition = this.#cluster.partitionOf(on.address)
    on.change(store => {
      const record = { offset: this.#offset++, key, value, headers, timestamp: store.nowMs }
      addProduced(store, ownLog, producedJobOf(partition, record, store.rules))
    })
    return []
  }

  #storeOf(command: ScriptCommand): ScriptStore {
    const name = command.string('on', defaultStore)
    const store = this.#cluster.stores.get(name)
    if (store === undefined) throw new Error(`the store ${name} does not exist`)
    return store
  }

  #claimOf(command: ScriptCommand): KnownClaim {
    const [id, worker] = [command.string('job'), command.string('worker', '')]
    const known = this.#claims.findLast(
      each => each.id === id && [each.worker, ''].includes(worker),
    )
    if (known === undefined) throw new Error(`the job ${id} has not been claimed`)
    return known
  }
}

function renew(store: Store, id: string, version?: number): Worker {
  const worker = store.workers.open(id, id, 0, version)
  renewLease(store, worker)
  return Object.assign(worker, { hasCalled: true })
}

function endAttempt({ on, worker, claim }: KnownClaim, command: ScriptCommand): unknown {
  const outcome = { is: command.name, claim, ...bodyOf(command) } as JobOutcome
  return (
    refusalOf(outcomeShape, outcome, 'outcome') ??
    on.change(store => applyOutcome(store, renew(store, worker), outcome))
  )
}

/** Repeats an operation while it returns a cursor, and adds up the `count` of its results. */
function alter(on: ScriptStore, command: ScriptCommand, claim: Claim | undefined): unknown {
  const session = command.has('session') ? command.string('session') : undefined
  const sequence = command.number('sequence', 0)
  const send = (operation: Fields): unknown => {
    const operations = [
      refusalOf(operationShape, operation, 'operation') ?? (operation as JobOperation),
    ]
    const results = on.change(store => alterJobs(store, { session, sequence, operations }))
    if (results === undefined) return 'overtaken'
    const { cursor, count, waitsFor } = (results[0] ?? {}) as Fields
    if (cursor === undefined || count === undefined || waitsFor) return results[0]
    const rest = send({ ...operation, cursor }) as Fields
    return { ...rest, count: Number(count) + Number(rest.count) }
  }
  if (command.name !== 'add' || command.input.length === 0) {
    return send({ op: command.name, ...(claim && { claim }), ...bodyOf(command) })
  }
  const results = linesOf(command, 'add ').map(line => send({ op: 'add', ...bodyOf(line) }))
  return results.every(each => each === true) || results
}

function query(on: ScriptStore, command: ScriptCommand, claim: Claim | undefined): unknown {
  const [op = ''] = command.unread()
  command.has(op)
  const fields = fieldsOf(command)
  const given = { op, ...(claim && { claim }), ...(op === 'output' ? { reads: [fields] } : fields) }
  const refusal = refusalOf(queryShape, given, 'query')
  if (refusal !== undefined) return refusal
  if (op === 'list') {
    const steps = listInSteps(on.store, given as JobQuery<'list'>)
    for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value
  }
  const result = answer(on.store, given as JobQuery<ImmediateQuery>)
  const [page] = op === 'output' ? (result as JobQueries['output'][1]) : []
  if (typeof page !== 'object' || page === null) return result
  const pieces = page.pieces.map(([end, attempt, step, values]) => ({ end, attempt, step, values }))
  return { ...page, pieces }
}

/** The fields of an operation or an outcome. Each input line is an item of its list. */
function bodyOf(command: ScriptCommand): Fields {
  const [fields, lines] = [fieldsOf(command), linesOf(command)]
  if (command.name === 'add') {
    const { partitions, intent, ...job } = fields
    return { job: jobOf(job), partitions, intent }
  }
  if (command.name === 'setScheduler' || command.name === 'placeScheduler') {
    return { scheduler: { missed: 'all', ...jobOf(fields) } }
  }
  if (lines.length === 0) return fields
  if (command.name === 'declareSchedulers') {
    return {
      ...fields,
      schedulers: lines.map(line => ({ missed: 'all', ...jobOf(fieldsOf(line)) })),
    }
  }
  const list = { flow: 'nodes', completed: 'enqueued' }[command.name] ?? 'waits'
  return { ...fields, [list]: lines.map(itemOf) }
}

function itemOf(line: ScriptCommand): Fields {
  const [topic = '', partition] = line.string('on', defaultStore).split('/')
  const target: Target = { topic, partition: Number(partition) }
  const fields = fieldsOf(line)
  if (line.name === 'enqueue') return { ...target, job: jobOf(fields) }
  if (line.name === 'node') {
    const { dependsOn = [], runsAfterFailure, ...job } = fields
    return { ...target, ref: job.id, dependsOn, runsAfterFailure, job: jobOf(job) }
  }
  if (line.name !== 'invoke') return { kind: line.name, ...fields }
  return { kind: 'invoke', ...target, ...fields, job: jobOf(fields.job as Fields) }
}

function jobOf(fields: Fields): Fields {
  return { name: 'job', data: base64Of('-'), ...fields }
}

function linesOf({ input, position }: ScriptCommand, prefix = ''): ScriptCommand[] {
  return input.map(line => new ScriptCommand(prefix + line, [], position))
}

/** The unread arguments as configs or headers, with durations and times in ms. */
function textsOf(command: ScriptCommand): [string, string][] {
  return command.unread().map(key => [key, `${parseValue(command.string(key))}`])
}
