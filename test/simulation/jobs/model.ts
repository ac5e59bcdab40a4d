// What a job store should hold, in plain maps. It shares no code with the store, and follows
// protocol/jobs.ts and docs/reference/job-store.md. model-operations.ts predicts what a request
// does; model-moves.ts judges what the store does by its own choice.

import type {
  Base64,
  GroupRules,
  JobDebounce,
  JobRate,
  JobRules,
  JobState,
  NewJob,
  SchedulerDefinition,
  StepWait,
} from '@klamm/protocol/jobs'
import type { Place, Settings } from './scenario.ts'

export interface Ending {
  readonly state: JobState
  readonly result?: Base64 | undefined
  readonly isDeleted?: boolean | undefined
}

export interface Step {
  readonly kind: string
  until?: number | undefined
  /** The end of its wait or back-off without a jump of the clock that was pending. */
  readonly earliest?: number | undefined
  child?: string | undefined
  readonly topic?: string | undefined
  /** While `child` is the one from before a retry: what is added if that cannot go on. */
  fresh?: (Place & { readonly job: NewJob }) | undefined
  end?: { readonly value?: Base64 | undefined; readonly hasFailed?: boolean } | undefined
  /** The range of numbers that its end may have: waits with one deadline end in any order. */
  orders?: readonly [number, number] | undefined
  /** Set while a run that has failed may be tried again. */
  readonly retry?: { readonly attemptsMade: number; at?: number } | undefined
}

/** The stored failure of a run, whose name is free again. */
export interface Failure {
  readonly name: string
  readonly order: number
  readonly isFinal: boolean
}

export interface Links {
  readonly dependsOn?: readonly string[]
  readonly runsAfterFailure?: boolean | undefined
}

export interface Dependency {
  ending?: Ending | undefined
  /** How many of the dependency's endings have had their effect. */
  taken: number
  /** Set when a retry has discarded a failure. */
  isReopened?: boolean
  /** The dependency was retried after the job had started. */
  isRetried?: boolean
}

export interface Job {
  readonly number: number
  readonly id: string
  readonly addedAt: number
  state: JobState
  rules: JobRules
  data: Base64 | null
  result?: Base64 | undefined
  /** When a delayed job is due, a suspended one resumes, or a finished one has ended. */
  at: number
  /** The due time of a job that was blocked first. */
  runAt?: number | undefined
  isBackingOff: boolean
  /** It was added with deduplication, for a time or until it has finished. */
  readonly hasWindow: boolean
  /** It is the run of a scheduler with `missed: 'skip'`. */
  isSkippable?: boolean
  wasDue: boolean
  /** Its place among the waiting jobs; 0 if it has none yet. */
  order: number
  priority: number
  holdsKey: boolean
  /** Whether a later job has taken its id, and whether that one replaces it. */
  isEarlier?: boolean
  isReplaced?: boolean
  /** For a debounced job: the time of the first merged add, and the job before it. */
  debouncedAt?: number
  behind?: Job | undefined
  attemptsMade: number
  start: number
  worker: string
  /** Whether its last attempt was lost. Not every worker may get such a job. */
  isSuspect: boolean
  readonly runsAfterFailure: boolean
  /** By the id of the dependency, which the load also uses as its ref. */
  readonly dependencies: Map<string, Dependency>
  readonly steps: Map<string, Step>
  readonly signals: Map<string, Base64>
  failures: Failure[]
  /** The failed child of its one `invoke` step, and the result of a retry of that child. */
  former?: (Pick<Step, 'child' | 'topic'> & { readonly completed?: Step['end'] }) | undefined
  /** Its parent has added another child in its place. */
  isSuperseded?: boolean
  /** The number of its last end; undefined until its ends are numbered. */
  ends?: number | undefined
  /** Whether its next claim continues an attempt, and so is free of rate limits. */
  continues?: boolean
  /** The start whose worker has asked for it to run again. */
  wokenStart?: number
  /** From this time a suspended job may be resumed, in case its worker has gone. */
  checkAt?: number | undefined
}

/** What the stores of a run tell each other. Linked jobs have ids that are unique in the run. */
export class Mail {
  /** The jobs of flows and steps that must still arrive. */
  readonly linked = new Map<string, Place & Links & { readonly job: NewJob }>()
  /** The produced jobs that are on their way to each store, in order. */
  readonly passedOn = new Map<string, NewJob[]>()
  readonly endings = new Map<string, Ending[]>()
  /** For each retry of a job, the number of its endings before it. */
  readonly retries = new Map<string, number[]>()
  /** The jobs that a search for a deadlock has chosen. */
  readonly deadlocked = new Set<string>()
  /** How often a job with each id has died. */
  readonly deaths = new Map<string, number>()
}

export function isFinal(state: JobState): boolean {
  return state === 'completed' || state === 'dead' || state === 'cancelled'
}

export function groupOf(job: Job): string {
  return job.rules.group ?? ''
}

export function versionOf(job: Job): number {
  return job.rules.version ?? 0
}

export class Model {
  readonly place: Place
  readonly mail: Mail
  settings: Settings
  nowMs = 0
  /** The latest time that the store has recorded, which its clock may be about to jump to. */
  clockMs = 0
  /** When the store's row of a step says that its wait or back-off ends. */
  storedDueMs: (job: Job, name: string) => number | undefined = () => undefined
  isPaused = false
  readonly jobs = new Map<number, Job>()
  readonly latest = new Map<string, Job>()
  readonly reservations = new Map<string, { window: number | 'finished'; sinceMs: number }>()
  readonly groupRules = new Map<string, GroupRules>()
  readonly schedulers = new Map<
    string,
    { definition: SchedulerDefinition; readonly ticks: number[]; last?: Job | undefined }
  >()
  readonly counts: Record<JobState, number> = {
    ...{ waiting: 0, active: 0, delayed: 0, blocked: 0, suspended: 0 },
    ...{ completed: 0, dead: 0, cancelled: 0 },
  }
  readonly totals = { added: 0, completed: 0, failed: 0, dead: 0 }
  /** The times of the starts under a rate limit, by group; the key undefined has all. */
  readonly starts = new Map<string | undefined, number[]>()
  /** For each group that may start a job, the others that have started one meanwhile. */
  readonly passedBy = new Map<string, Set<string>>()
  /** The ids of the jobs that plain consumers must have got. */
  readonly dueIds = new Set<string>()
  /** The jobs that the current commit may have changed. */
  readonly touched = new Set<Job>()
  /** The version of each worker, by its id. */
  readonly versions = new Map<string, number>()
  #order = 0

  constructor(place: Place, mail: Mail, settings: Settings) {
    this.place = place
    this.mail = mail
    this.settings = settings
  }

  create(
    given: NewJob,
    { dependsOn = [], runsAfterFailure = false }: Links = {},
    isHeld = false,
  ): Job {
    const { id, rules = {}, dedup } = given
    const data = given.data as Base64 | null
    const runAt = (given.runAt ?? 0) > this.nowMs ? given.runAt : undefined
    const job: Job = {
      ...{ number: ++this.totals.added, id, addedAt: this.nowMs, state: 'blocked', rules, data },
      ...{ at: 0, runAt, isBackingOff: false, wasDue: false, order: 0, priority: 0 },
      ...{ holdsKey: false, attemptsMade: 0, start: 0, worker: '', isSuspect: false },
      runsAfterFailure,
      hasWindow: !!dedup,
      dependencies: new Map(dependsOn.map(each => [each, { taken: 0 }])),
      steps: new Map(),
      signals: new Map(),
      failures: [],
    }
    this.counts.blocked += 1
    this.jobs.set(job.number, job)
    this.latest.set(id, job)
    this.touched.add(job)
    if (dedup) this.reservations.set(id, { window: dedup, sinceMs: this.nowMs })
    else this.reservations.delete(id)
    if (dependsOn.length === 0 && !isHeld) this.unblock(job)
    return job
  }

  /** The unfinished jobs that the id reaches, latest first. */
  unfinished(id: string): Job[] {
    const latest = this.latest.get(id)
    const isReached = (job: Job) => job.id === id && (job === latest || job.isEarlier)
    return [...this.jobs.values()].filter(job => isReached(job) && !isFinal(job.state)).reverse()
  }

  current(id: string): Job | undefined {
    return this.unfinished(id)[0] ?? this.latest.get(id)
  }

  /** Call before a job takes the id. */
  makeWayFor(id: string, replaces: boolean): void {
    for (const job of this.unfinished(id)) {
      const isRetry = job.state === 'waiting' && job.attemptsMade > 0
      const isBehind = job.state === 'blocked' && job.behind !== undefined
      if (replaces && (job.state === 'delayed' || isRetry || isBehind)) this.delete(job)
      else Object.assign(job, { isEarlier: true, isReplaced: job.isReplaced || replaces })
      this.touched.add(job)
    }
  }

  addDebounced(given: NewJob, { waitMs, maxWaitMs = Number.POSITIVE_INFINITY }: JobDebounce): void {
    const jobs = this.unfinished(given.id)
    const [{ state, start, behind } = {} as Partial<Job>] = jobs
    const merged = start === 0 && (state !== 'blocked' || behind) ? jobs.shift() : undefined
    const firstAt = Math.min(merged?.debouncedAt ?? merged?.addedAt ?? this.nowMs, this.nowMs)
    if (merged !== undefined) this.delete(merged)
    for (const each of this.jobs.values()) {
      if (each.state === 'blocked' && each.behind && each.behind === jobs[0]) this.delete(each)
    }
    const runAt = Math.min(this.nowMs + waitMs, firstAt + maxWaitMs)
    const job = this.create({ ...given, runAt }, {}, true)
    Object.assign(job, { debouncedAt: firstAt, behind: jobs[0] })
    if (jobs[0] !== undefined) jobs[0].isEarlier = true
    else {
      const keepsPlace = merged && state === 'waiting' && groupOf(merged) === groupOf(job)
      if (keepsPlace && runAt <= this.nowMs) job.order = merged.order
      this.unblock(job)
    }
  }

  raise(job: Job, version = 0): void {
    if (version > versionOf(job)) job.rules = { ...job.rules, version }
  }

  unblock(job: Job): void {
    if ((job.runAt ?? 0) > this.nowMs) this.move(job, 'delayed', job.runAt)
    else this.move(job, 'waiting')
  }

  move(job: Job, state: JobState, at: number = this.nowMs): void {
    const isOrderKey = this.isOrderKey(groupOf(job))
    const pauses = state === 'delayed' || state === 'suspended'
    job.holdsKey = pauses && isOrderKey && (job.holdsKey || job.state === 'active')
    this.counts[job.state] -= 1
    this.counts[state] += 1
    Object.assign(job, { state, at, isBackingOff: job.isBackingOff && state === 'delayed' })
    if (state === 'waiting') {
      job.order ||= ++this.#order
      job.priority = isOrderKey ? 0 : (job.rules.priority ?? 0)
      job.wasDue = true
      this.dueIds.add(job.id)
    }
    this.touched.add(job)
    this.groupChanged(groupOf(job))
  }

  finish(
    job: Job,
    state: 'completed' | 'dead' | 'cancelled',
    result?: Base64,
    isDeleted?: true,
  ): void {
    const { endings, deaths } = this.mail
    job.result = result
    this.move(job, state)
    if (state !== 'cancelled') this.totals[state] += 1
    if (state === 'dead') deaths.set(job.id, (deaths.get(job.id) ?? 0) + 1)
    endings.set(job.id, [...(endings.get(job.id) ?? []), { state, result, isDeleted }])
    for (const next of this.jobs.values()) {
      if (next.behind !== job) continue
      next.behind = undefined
      if (next.state === 'blocked') this.unblock(next)
    }
  }

  delete(job: Job): void {
    const { id, state } = job
    if (!isFinal(state)) this.finish(job, 'cancelled', undefined, true)
    else if (state !== 'completed') this.mail.endings.get(id)?.push({ state, isDeleted: true })
    this.counts[job.state] -= 1
    this.jobs.delete(job.number)
    if (this.latest.get(job.id) === job) this.latest.delete(job.id)
    this.touched.add(job)
  }

  /** Ends the steps whose time has come, and makes the job waiting. */
  resume(job: Job): void {
    this.endDueWaits(job)
    this.move(job, 'waiting')
  }

  endDueWaits(job: Job): void {
    const isDue = ({ end, until }: Step) => !end && until !== undefined && until <= this.nowMs
    const due = [...job.steps.values()].filter(isDue)
    for (const step of due) step.end = {}
    const { ends } = job
    if (ends === undefined) return
    const deadlines = due.map(({ until = 0 }) => until).sort((a, b) => a - b)
    for (const step of due) {
      const { until = 0 } = step
      step.orders = [ends + 1 + deadlines.indexOf(until), ends + 1 + deadlines.lastIndexOf(until)]
    }
    job.ends = ends + due.length
  }

  /** Returns the step with the next number, if the job's ends have numbers. */
  ended(job: Job, step: Step, end: Step['end']): Step {
    if (job.ends !== undefined) step.orders = [++job.ends, job.ends]
    return Object.assign(step, { end })
  }

  #invoke(job: Job, wait: StepWait & { kind: 'invoke' }): void {
    const [{ kind, name, topic }, { former }] = [wait, job]
    job.former = undefined
    if (former?.topic !== topic) {
      this.mail.linked.set(wait.job.id, wait)
      job.steps.set(name, { kind, topic, child: wait.job.id })
      return
    }
    const step = { kind, topic, child: former.child, fresh: wait }
    job.steps.set(name, former.completed ? this.ended(job, step, former.completed) : step)
  }

  /** Whether a worker may have been the newest that could take `next`, but not the waiting job. */
  mayBeTooNew(job: Job, next: JobRules | undefined): boolean {
    const isBetween = (version: number) =>
      (next?.version ?? 0) <= version && version < versionOf(job)
    return job.state === 'waiting' && [...this.versions.values()].some(isBetween)
  }

  startWaits(job: Job, waits: readonly StepWait[]): void {
    if (job.ends !== undefined) this.endDueWaits(job)
    const unread = [...job.signals]
    for (const wait of waits) {
      const { kind, name } = wait
      if (wait.kind === 'stored' || job.steps.has(name)) continue
      const value = job.signals.get(name)
      job.signals.delete(name)
      this.raise(job, this.versions.get(job.worker))
      job.attemptsMade = 0
      if (wait.kind === 'invoke') this.#invoke(job, wait)
      else if (value !== undefined) job.steps.set(name, { kind })
      else {
        const earliest = wait.ms && this.nowMs + wait.ms
        const until = wait.ms && this.stepDueMs(job, name, wait.ms)
        job.steps.set(name, { kind, until, earliest })
      }
    }
    for (const [name, value] of unread) {
      const step = job.signals.has(name) ? undefined : job.steps.get(name)
      if (step?.kind === 'event') this.ended(job, step, { value })
    }
  }

  /** Before the verdict on a jump of its clock, a leader counts from the new time. */
  stepDueMs(job: Job, name: string, ms: number): number {
    const storedMs = ms > 0 ? (this.storedDueMs(job, name) ?? 0) : 0
    return Math.max(this.nowMs + ms, Math.min(storedMs, this.clockMs + ms))
  }

  endWait(job: Job, step: Step, end: Step['end']): void {
    if (job.ends !== undefined) this.endDueWaits(job)
    this.ended(job, step, end)
    this.touched.add(job)
    if (job.state === 'suspended') this.resume(job)
  }

  isOrderKey(group: string): boolean {
    return this.settings.isOrdered && group !== ''
  }

  jobsOf(group: string): Job[] {
    return [...this.jobs.values()].filter(job => !isFinal(job.state) && groupOf(job) === group)
  }

  rateOf(group: string): JobRate | undefined {
    const rate = this.groupRules.get(group)?.rate ?? (group ? this.settings.groupRate : undefined)
    return rate?.max ? rate : undefined
  }

  /** Why the group may not start a job, apart from its rate limit. */
  obstacleOf(group: string, jobs: readonly Job[]): string | undefined {
    const rules = this.groupRules.get(group)
    const active = jobs.filter(({ state }) => state === 'active').length
    const limit = rules?.concurrency ?? (group === '' ? 0 : this.settings.groupConcurrency)
    if (rules?.isPaused) return 'its group is paused'
    if (limit > 0 && active >= limit) return `its group runs ${active} jobs, of at most ${limit}`
    const isKeyTaken = active > 0 || jobs.some(({ holdsKey }) => holdsKey)
    return this.isOrderKey(group) && isKeyTaken ? 'another job has its key' : undefined
  }

  /** Whether the group certainly has a job that any worker with the version could get. */
  mayStart(group: string, version: number = Number.POSITIVE_INFINITY): boolean {
    const jobs = this.jobsOf(group)
    const waiting = jobs.filter(({ state }) => state === 'waiting')
    if (waiting.length === 0 || waiting.some(({ isSuspect }) => isSuspect)) return false
    if (waiting.some(job => versionOf(job) > version)) return false
    return this.rateOf(group) === undefined && this.obstacleOf(group, jobs) === undefined
  }

  groupChanged(group: string): void {
    if (this.passedBy.has(group) && !this.mayStart(group)) this.passedBy.delete(group)
  }
}
