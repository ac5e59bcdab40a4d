// Follows the committed events of one queue, and demands a cause for each: a plan, a worker's call
// with the current lock, an expired lock, a due time, or the end of the job's children.

import { demand } from '../violation.ts'
import { hasFailedWith, holdsUpParent, isReleasedEarly, type Plan } from './plans.ts'
import type { QueueSettings } from './scenario.ts'

export type Event = readonly [id: string, fields: readonly string[]]
export type Ending = 'completed' | 'failed' | 'delayed' | 'waiting' | 'waiting-children'

export interface Attempt {
  /** The token of the worker that has received the job. */
  token?: string
  /** Its lock lasts at least until this time. */
  lockedUntilMs: number
  /** What its worker has asked for. `isFirst` puts the job first in the queue. */
  readonly calls: { readonly ending: Ending; readonly isFirst?: boolean }[]
  end?: { readonly how: Ending | 'stalled' | 'removed'; readonly atMs: number }
}

export interface Job {
  readonly id: string
  readonly plan: Plan
  state: Ending | 'added' | 'active' | 'removed'
  readonly attempts: Attempt[]
  /** Among the waiting jobs with its priority. */
  place: number
  dueAt: number
  hasFailed: boolean
  result?: string
}

/** What the worker of an attempt returns or throws. */
export function markOf(id: string, attempt: number): string {
  return `${id} #${attempt}`
}

export function isOver({ state }: Job): boolean {
  return state === 'completed' || state === 'failed' || state === 'removed'
}

export interface HistoryOptions {
  readonly name: string
  readonly settings: QueueSettings
  readonly plans: ReadonlyMap<string, Plan>
  /** The wall clock of the application, which never jumps. */
  readonly nowMs: () => number
  readonly hasClockJumps: boolean
}

type Fields = Readonly<Record<string, string | undefined>>

export class History {
  readonly name: string
  readonly events: Event[] = []
  readonly jobs = new Map<string, Job>()
  readonly #options: HistoryOptions
  readonly #startsMs: number[] = []

  constructor(options: HistoryOptions) {
    this.name = options.name
    this.#options = options
  }

  /** Takes the new events of one commit. */
  committed(events: readonly Event[]): void {
    const all = events.map(([, fields]) => {
      return Object.fromEntries(fields.flatMap((key, i) => (i % 2 ? [] : [[key, fields[i + 1]]])))
    }) as Fields[]
    for (const [i, event] of events.entries()) {
      const [ms = 0, number] = event[0].split('-').map(Number)
      const lastMs = Number.parseInt(this.events.at(-1)?.[0] ?? '0', 10)
      const isNext = this.events.push(event) === number && ms >= lastMs
      demand('BULL-3', isNext, () => `event ${this.events.length} of ${this.name} is ${event[0]}`)
      this.#apply(all[i] as Fields, all[i + 1]?.event === 'stalled', ms)
    }
  }

  in(state: Job['state']): Job[] {
    return [...this.jobs.values()].filter(job => job.state === state)
  }

  /** Call when the lock's time or the attempt's end has become known. */
  checkLock(job: Job, { end, lockedUntilMs }: Attempt): void {
    if (this.#options.hasClockJumps || (end?.how !== 'stalled' && end?.how !== 'removed')) return
    this.#demand('BULL-1', job, end.atMs >= lockedUntilMs - 1, `was ${end.how} despite its lock`)
  }

  #demand(invariant: string, { id, plan }: Job, holds: boolean, problem: string): void {
    demand(invariant, holds, () => `job ${id} (${plan.name}) of ${this.name} ${problem}`)
  }

  #apply(fields: Fields, isStall: boolean, ms: number): void {
    const { event = '', jobId = '' } = fields
    if (event === 'added') this.#added(jobId, fields.name ?? '')
    if (!Object.hasOwn(sources, event)) return
    const job = this.jobs.get(jobId)
    demand('BULL-3', job !== undefined, () => `${event} for the unknown job ${jobId}`)
    if (job === undefined) return
    const { state: from, plan } = job
    const to = event as keyof typeof sources
    this.#demand('BULL-1', job, sources[to].includes(from), `went from ${from} to ${to}`)
    let isFirst = plan.opts.lifo === true && from !== 'delayed' && !plan.opts.priority
    if (from === 'active') isFirst = this.#ended(job, isStall ? 'stalled' : to, fields) ?? isFirst
    // As on Redis, a child that fails its parent also ends the parent's delay.
    const isFailedByChild =
      from === 'delayed' &&
      fields.prev === 'waiting-children' &&
      plan.children.some(child => hasFailedWith(child, 'failParentOnFailure'))
    if (from === 'waiting-children' || isFailedByChild) isFirst = !plan.opts.priority
    if (to === 'active') this.#started(job, ms)
    else if (to === 'removed') {
      const mayBe = plan.mayBeRemoved === true || (from === 'delayed' && isReplaceable(plan))
      this.#demand('BULL-1', job, mayBe, 'was removed, although nobody has asked for that')
    } else if (from === 'delayed') {
      const isDue = this.#options.nowMs() >= job.dueAt
      this.#demand('JOB-5', job, isDue || isFailedByChild, 'was promoted early')
    } else if (from === 'added') {
      const isBlocked = to === 'waiting-children'
      this.#demand('BULL-2', job, isBlocked === (plan.addsChildren === 'flow'), `began as ${to}`)
    } else if (to === 'completed' || (from === 'waiting-children' && !isReleasedEarly(plan))) {
      this.#checkChildren(job, to)
    }
    job.state = to
    job.place = isFirst ? -this.events.length : this.events.length
    job.hasFailed ||= to === 'failed'
    if (to === 'delayed') job.dueAt = Number(fields.delay)
    if (to === 'completed') job.result = fields.returnvalue as string
  }

  #added(id: string, name: string): void {
    const given = this.#options.plans.get(name)
    demand('BULL-1', given?.queue === this.name, () => `${this.name} has the stray job ${name}`)
    const plan = given?.isRepeated ? { ...given } : (given as Plan)
    const job: Job = {
      id,
      plan,
      state: 'added',
      attempts: [],
      place: 0,
      dueAt: 0,
      hasFailed: false,
    }
    this.#demand('BULL-1', job, plan.job === undefined && !this.jobs.has(id), 'was added twice')
    const rule = plan.opts.deduplication
    const rival = [...this.jobs.values()].find(each => {
      if (plan.isRepeated) return each.plan.name === name && each.attempts.length === 0
      return rule && !rule.ttl && each.plan.opts.deduplication?.id === rule.id && !isOver(each)
    })
    this.#demand('BULL-1', job, rival === undefined, `duplicates job ${rival?.id}`)
    plan.job = job
    this.jobs.set(id, job)
  }

  #started(job: Job, ms: number): void {
    const { settings, hasClockJumps } = this.#options
    const { concurrency = Number.POSITIVE_INFINITY, rate } = settings
    const priorityOf = ({ plan }: Job): number => plan.opts.priority ?? 0
    const [first] = this.in('waiting').sort(
      (a, b) => priorityOf(a) - priorityOf(b) || a.place - b.place,
    )
    this.#demand('JOB-6', job, first === job, `has overtaken job ${first?.id}`)
    this.#demand('JOB-5', job, this.in('active').length < concurrency, 'exceeds the concurrency')
    // A job that its worker only has to fail does not count, and a period touches two windows.
    const mayFail = job.attempts.length > 0 || job.plan.children.length > 0
    if (rate !== undefined && !hasClockJumps && !mayFail) {
      this.#startsMs.push(ms)
      const count = this.#startsMs.filter(each => each > ms - rate.duration).length
      this.#demand('JOB-5', job, count <= 2 * rate.max, 'exceeds the rate limit')
    }
    job.attempts.push({ lockedUntilMs: 0, calls: [] })
  }

  /** Returns whether the job goes first, if the ending decides that. */
  #ended(job: Job, how: Job['state'] | 'stalled', fields: Fields): boolean | undefined {
    const attempt = job.attempts.at(-1) as Attempt
    attempt.end = { how: how as Ending, atMs: this.#options.nowMs() }
    this.checkLock(job, attempt)
    if (how === 'stalled' || how === 'removed') return true
    const call = attempt.calls.findLast(({ ending }) => ending === how)
    const mark = how === 'completed' ? JSON.parse(fields.returnvalue ?? '') : fields.failedReason
    const isOwn = call && (mark === undefined || mark === markOf(job.id, job.attempts.length))
    this.#demand('BULL-1', job, isOwn === true, `became ${how}, but not by the holder of its lock`)
    return call?.isFirst
  }

  #checkChildren(job: Job, to: Job['state']): void {
    const child = job.plan.children.find(each => {
      return each.isAttached && (holdsUpParent(each) || hasFailedWith(each, 'failParentOnFailure'))
    })
    const problem = `became ${to}, but its child ${child?.name} is ${child?.job?.state}`
    this.#demand('BULL-2', job, child === undefined, problem)
  }
}

/** The states from which each can be reached. */
const sources = {
  waiting: ['added', 'active', 'delayed', 'waiting-children', 'failed'],
  delayed: ['added', 'active'],
  'waiting-children': ['added', 'active'],
  active: ['waiting'],
  completed: ['active'],
  failed: ['active'],
  removed: ['waiting', 'delayed', 'waiting-children', 'active', 'completed', 'failed'],
} as Readonly<Record<Exclude<Job['state'], 'added'>, readonly Job['state'][]>>

function isReplaceable({ opts, isRepeated }: Plan): boolean {
  return opts.deduplication?.replace === true || isRepeated === true
}
