// Makes the calls of BullMQ's `Worker`, and compares each answer with the queue's history. Its
// attempts complete, fail, wait, add children, hang beyond their locks, or end the worker.

import type { JobJson, MinimalJob } from 'bullmq'
import type { KlammBackend } from '../../../packages/client/src/bullmq/backend.ts'
import { demand } from '../violation.ts'
import type { Application } from './calls.ts'
import { type Attempt, type Ending, type Job, markOf } from './history.ts'
import { isReleasedEarly, type Plan } from './plans.ts'
import { childOptions } from './producer.ts'
import { lockMs, queueNames } from './scenario.ts'
import { isOutage, type Site, tolerating } from './site.ts'

interface Held {
  readonly json: JobJson
  readonly job: Job
  readonly attempt: Attempt
  readonly token: string
}

const stalledInterval = 1_000
/** BullMQ's codes for a job that is gone, a lock that is gone or another's, and another state. */
const lostLock = [-1, -2, -3, -6]
/** Its codes for pending and for failed children. */
const badChildren = [-4, -9]

export class Worker {
  readonly backend: KlammBackend
  readonly #site: Site
  readonly #app: Application
  readonly #queue: string
  /** The attempts whose locks are renewed. */
  readonly #renewed = new Set<Held>()
  #running = 0

  constructor(site: Site, app: Application, queue: string) {
    const { maxStalledCount } = site.scenario
    this.backend = app.worker(queue, { lockDuration: lockMs, stalledInterval, maxStalledCount })
    this.#site = site
    this.#app = app
    this.#queue = queue
  }

  get #isOpen(): boolean {
    return this.backend.closing === undefined
  }

  /** Resolves when the worker has been closed. */
  async run(): Promise<void> {
    const { backend } = this
    const { random, spawn, scenario } = this.#site
    const isBusy = scenario.isBusy && this.#queue === queueNames[0]
    const concurrency = isBusy ? 80 : 1 + random.below(3)
    spawn(tolerating(backend.waitUntilReady()))
    spawn(this.#every(stalledInterval, () => backend.moveStalledJobsToWait()))
    spawn(this.#every(lockMs / 3, () => this.#renew()))
    while (this.#isOpen) {
      const [token, sentMs] = [`t${++this.#site.tokenCount}`, this.#app.now]
      const next = this.#running < concurrency && (await tolerating(backend.moveToActive(token)))
      const [json, , limitedMs, dueAt] = (next || [null, 0, 100, 0]) as [JobJson, 0, number, number]
      if (json !== null) spawn(this.#work(json, token, sentMs))
      else if (limitedMs > 0) await this.#sleep(limitedMs)
      else await this.#waitForJob(dueAt)
    }
  }

  async #waitForJob(dueAt: number): Promise<void> {
    for (let untilMs = dueAt || this.#app.now + 5_000; untilMs > this.#app.now;) {
      const found = await tolerating(this.backend.waitForJob((untilMs - this.#app.now) / 1_000))
      untilMs = Math.min(found?.score ?? 0, untilMs)
      if (found === undefined) await this.#sleep(100)
    }
  }

  #sleep(ms: number): Promise<void> {
    return this.#app.env.clock.sleep(ms)
  }

  async #every(ms: number, call: () => Promise<unknown>): Promise<void> {
    for (; this.#isOpen; await this.#sleep(ms)) await tolerating(call())
  }

  async #renew(): Promise<void> {
    const [all, sentMs] = [[...this.#renewed], this.#app.now]
    if (all.length === 0) return
    const [ids, tokens] = [all.map(({ job }) => job.id), all.map(({ token }) => token)]
    const lost = await this.backend.extendLocks(ids, tokens, lockMs)
    for (const held of all) if (!lost.includes(held.job.id)) this.#locked(held, sentMs)
  }

  #locked({ job, attempt }: Held, sentMs: number): void {
    attempt.lockedUntilMs = Math.max(attempt.lockedUntilMs, sentMs + lockMs)
    this.#site.history(this.#queue).checkLock(job, attempt)
  }

  /** Runs a job, and those that come with the ends of attempts. */
  async #work(first: JobJson, token: string, firstSentMs: number): Promise<void> {
    this.#running += 1
    let sentMs = firstSentMs
    for (let json: JobJson | undefined = first; json && this.#isOpen;) {
      const held = this.#received(json, token, sentMs)
      this.#renewed.add(held)
      const call = await this.#process(held)
      this.#renewed.delete(held)
      sentMs = this.#app.now
      json = this.#isOpen ? await call() : undefined
    }
    this.#running -= 1
  }

  #received(json: JobJson, token: string, sentMs: number): Held {
    const job = this.#site.history(this.#queue).jobs.get(`${json.id}`) as Job
    const attempt = job?.attempts[json.attemptsStarted - 1] as Attempt
    const what = `start ${json.attemptsStarted} of job ${json.id} of ${this.#queue}`
    demand('BULL-1', attempt !== undefined, () => `${what} is not committed`)
    demand('BULL-1', attempt.token === undefined, () => `two workers have got ${what}`)
    demand('BULL-1', json.data === `"${job.plan.name}"`, () => `${what} has the data ${json.data}`)
    attempt.token = token
    const held = { json, job, attempt, token }
    this.#locked(held, sentMs)
    return held
  }

  /** Returns the call that ends the attempt, which returns the next job. */
  async #process(held: Held): Promise<() => Promise<JobJson | undefined>> {
    const { backend } = this
    const { random, scenario } = this.#site
    const { json, job, token } = held
    const { id, plan } = job
    const chance = (probability: number) => !this.#site.isCalm && random.chance(probability)
    if (json.repeatJobKey !== undefined) await this.#advance(json)
    if (json.deferredFailure !== undefined) return () => this.#fail(held, true)
    if (chance(scenario.mishapProbability / 3)) await backend.close(true)
    if (chance(scenario.mishapProbability)) {
      this.#renewed.delete(held)
      await this.#sleep(random.float() * 4 * lockMs)
    }
    if (!this.#site.isCalm) await this.#sleep(random.float() ** 8 * 2 * lockMs)
    if (plan.addsChildren === 'running' && (await this.#addChildren(held))) {
      return async () => {
        const wait = async () => ((await backend.moveToWaitingChildren(id, token)) ? [] : undefined)
        const next = await this.#end(held, 'waiting-children', wait)
        return next === 'refused' ? await this.#complete(held) : next
      }
    }
    if (plan.children.length > 0) await tolerating(this.#checkResults(held))
    if (random.chance(plan.parent ? 0.4 : 0.15)) return () => this.#fail(held, false)
    if (!chance(0.05)) return () => this.#complete(held)
    const release = () => backend.moveJobFromActiveToWait(id, token).then(() => [])
    return () => this.#end(held, 'waiting', release, true) as Promise<undefined>
  }

  async #advance({ id, repeatJobKey = '', opts }: JobJson): Promise<void> {
    const advance = () => this.backend.updateJobSchedulerNextMillis(repeatJobKey, 0, '', opts, id)
    while (this.#isOpen && (await tolerating(advance())) === undefined) await this.#sleep(100)
  }

  /** Returns true if the job has to wait for children. */
  async #addChildren({ job, json }: Held): Promise<boolean> {
    const { random, plans } = this.#site
    const { plan: parent, id } = job
    for (let i = parent.children.length; i < 2 && json.attemptsStarted < 3; i++) {
      const name = `${parent.name}.${parent.children.length}`
      // An add that is repeated makes the parent wait again for a child that has failed.
      const isRepeated = random.chance(0.3)
      const rule = isRepeated ? { failParentOnFailure: true } : childOptions(random)
      const opts = { ...rule, jobId: name, parent: { id, queue: `bull:${this.#queue}` } }
      const child: Plan = { name, queue: random.pick(queueNames), opts, parent, children: [] }
      plans.set(name, child)
      parent.children.push(child)
      const queue = this.backend.forQueue(child.queue)
      for (const _ of isRepeated ? [1, 2] : [1]) {
        if (await tolerating(this.#app.add(queue, name, opts), -5)) child.isAttached = true
      }
    }
    const counts = await tolerating(this.backend.getDependencyCounts(id, ['unprocessed']))
    return counts?.[0] !== 0
  }

  async #checkResults({ job, attempt }: Held): Promise<void> {
    const values = await this.backend.getProcessedChildrenValues(job.id)
    const { plan } = job
    const isComplete = attempt.end === undefined && plan.addsChildren === 'flow'
    for (const { name, queue, job: child } of plan.children) {
      const value = values[`bull:${queue}:${name}`]
      if (value === undefined && (!isComplete || isReleasedEarly(plan))) continue
      demand('BULL-2', value === child?.result, () => {
        return `job ${job.id} sees ${value} of its child ${name}, and not ${child?.result}`
      })
    }
  }

  async #complete(held: Held): Promise<JobJson | undefined> {
    const { json, token } = held
    const value = markOf(held.job.id, json.attemptsStarted)
    const [keep, fetchNext] = [json.opts.removeOnComplete, this.#site.random.chance(0.7)]
    const call = async () =>
      (await this.backend.moveToCompleted(minimal(json), value, keep, token, fetchNext)).result
    const next = await this.#end(held, 'completed', call)
    return next === 'refused' ? await this.#fail(held, true) : next
  }

  async #fail(held: Held, isFinal: boolean): Promise<JobJson | undefined> {
    const { backend } = this
    const { json, token, job } = held
    const { attempts = 1, backoff, lifo = false, removeOnFail } = json.opts
    const failedReason = markOf(job.id, json.attemptsStarted)
    const options = { fieldsToUpdate: { failedReason }, fetchNext: true }
    const calls = {
      failed: async () =>
        (await backend.moveToFailed(minimal(json), failedReason, removeOnFail, token, true)).result,
      delayed: () => backend.moveToDelayed(job.id, this.#app.now, Number(backoff), token, options),
      waiting: () => backend.retryJob(job.id, lifo, token, options).then(() => []),
    }
    const isLast = isFinal || json.attemptsMade + 1 >= attempts
    const ending = isLast ? 'failed' : backoff ? 'delayed' : 'waiting'
    return (await this.#end(held, ending, calls[ending])) as JobJson | undefined
  }

  /** Repeats the call after an outage. `refused` means that the job's children are in the way. */
  async #end(
    { job, attempt }: Held,
    ending: Ending,
    call: () => Promise<unknown[] | undefined>,
    isFirst?: true,
  ): Promise<JobJson | undefined | 'refused'> {
    attempt.calls.push({ ending, ...(isFirst && { isFirst }) })
    for (let isRepeat = false; this.#isOpen; isRepeat = true) {
      const outcome = await call().catch((error: Error & { code: number }) => error)
      if (outcome instanceof Error && isOutage(outcome)) {
        await this.#sleep(100)
        continue
      }
      if (outcome === undefined) return 'refused'
      if (outcome instanceof Error && badChildren.includes(outcome.code)) return 'refused'
      if (outcome instanceof Error && !lostLock.includes(outcome.code)) throw outcome
      this.#site.history(this.#queue)
      const isAccepted = !(outcome instanceof Error)
      const how = attempt.end?.how
      demand('BULL-1', isAccepted ? how === ending : isRepeat || how !== ending, () => {
        return `job ${job.id} became ${how}, but its worker's ${ending} gave ${outcome}`
      })
      this.#site.onAcknowledged?.()
      return isAccepted ? ((outcome[0] as JobJson | null) ?? undefined) : undefined
    }
    return undefined
  }
}

function minimal({ id, opts }: JobJson): MinimalJob {
  return { id, opts } as MinimalJob
}
