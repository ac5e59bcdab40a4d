// Makes the calls of BullMQ's `Queue` and `FlowProducer`, and checks that what they acknowledge is
// committed.

import type { Random } from '@klamm/base'
import type { JobsOptions, MinimalJob } from 'bullmq'
import type { KlammBackend } from '../../../packages/client/src/bullmq/backend.ts'
import { demand } from '../violation.ts'
import type { Application, FlowJob } from './calls.ts'
import { familyOf, holdsUpParent, type Plan } from './plans.ts'
import { queueNames } from './scenario.ts'
import { type Site, tolerating } from './site.ts'

const deduplicated: readonly JobsOptions[] = [
  { deduplication: { id: 'plain' } },
  { deduplication: { id: 'throttle', ttl: 1_000, extend: true } },
  { deduplication: { id: 'debounce', replace: true }, delay: 800 },
  { deduplication: { id: 'last', keepLastIfActive: true } },
]

function commonOptions(random: Random): JobsOptions {
  return {
    ...random.pick<JobsOptions>([{}, {}, { lifo: true }, { priority: 1 + random.below(3) }]),
    ...random.pick<JobsOptions>([{}, { attempts: 2 }, { attempts: 3, backoff: 300 }]),
    ...random.pick<JobsOptions>([{}, {}, { removeOnComplete: true, removeOnFail: true }]),
  }
}

export function childOptions(random: Random): JobsOptions {
  const rule = random.pick<JobsOptions>([
    {},
    { failParentOnFailure: true },
    { continueParentOnFailure: true },
    { ignoreDependencyOnFailure: true },
    { removeDependencyOnFailure: true },
  ])
  return { ...commonOptions(random), ...rule }
}

export class Producer {
  readonly #site: Site
  readonly #app: Application
  readonly #flows: KlammBackend
  readonly #queues: ReadonlyMap<string, KlammBackend>

  constructor(site: Site, app: Application) {
    this.#site = site
    this.#app = app
    this.#flows = app.open()
    this.#queues = new Map(queueNames.map(name => [name, app.open(name)]))
  }

  queue(name: string): KlammBackend {
    return this.#queues.get(name) as KlammBackend
  }

  async close(): Promise<void> {
    await Promise.all([this.#flows, ...this.#queues.values()].map(each => each.close()))
  }

  async createQueue(queue: string): Promise<void> {
    const { concurrency, rate, everyMs: every } = this.#site.scenario.settings[queue] ?? {}
    await this.queue(queue).setQueueMeta({ ...rate, ...(concurrency && { concurrency }) })
    if (every === undefined) return
    const [name, opts] = [`tick-${queue}`, { repeat: { every } } as JobsOptions]
    this.#site.plans.set(name, { name, queue, opts, isRepeated: true, children: [] })
    await this.queue(queue).addJobScheduler('s', 0, `"${name}"`, {}, { name, every }, opts)
  }

  /** Resolves when the faults have ended, and all its calls have. */
  async run(): Promise<void> {
    const { random, spawn } = this.#site
    const length = this.#site.scenario.isBusy ? 100 : 0
    const calls = Array.from({ length }, () => tolerating<unknown>(this.#add(queueNames[0])))
    calls.forEach(spawn)
    while (!this.#site.isCalm) {
      const actions: (() => Promise<void>)[] = [
        this.#add,
        this.#add,
        this.#add,
        this.#addFlows,
        this.#remove,
        this.#retry,
      ]
      calls.push(tolerating(random.pick(actions).call(this)))
      spawn(calls.at(-1) as Promise<unknown>)
      await this.#app.env.clock.sleep(random.float() * 600)
    }
    await Promise.all(calls)
  }

  /** Retries the failed children that hold up their parents, and removes those that fail again. */
  async freeParents(): Promise<void> {
    for (const plan of [...this.#site.plans.values()]) {
      if (plan.job?.state !== 'failed' || !plan.parent || !holdsUpParent(plan)) continue
      await (plan.job.attempts.length < 3 ? this.#retry(plan) : this.#remove(plan))
    }
  }

  #plan(given: Omit<Plan, 'name' | 'queue' | 'children'>, queue?: string): Plan {
    const { random, plans } = this.#site
    const name = `j${plans.size}`
    const plan = { ...given, name, queue: queue ?? random.pick(queueNames), children: [] }
    plans.set(name, plan)
    return plan
  }

  async #add(queue?: string): Promise<void> {
    const { random } = this.#site
    const addsChildren = random.chance(0.2) ? 'running' : undefined
    const kind = random.pick([{}, { delay: random.below(1_500) }, random.pick(deduplicated)])
    const plan = this.#plan({ opts: { ...commonOptions(random), ...kind }, addsChildren }, queue)
    const jobId = random.chance(0.5) ? { jobId: plan.name } : {}
    const id = await this.#app.add(this.queue(plan.queue), plan.name, { ...plan.opts, ...jobId })
    const stored = this.#site.history(plan.queue).jobs.get(id)?.plan
    const rule = plan.opts.deduplication
    const isStored = stored === plan || (rule !== undefined && stored?.opts.deduplication === rule)
    demand('BULL-1', isStored, () => `${plan.name} was added as job ${id}, but that is not stored`)
    this.#site.onAcknowledged?.()
  }

  async #addFlows(): Promise<void> {
    const { random } = this.#site
    const tree = (depth: number, parent?: Plan): Plan => {
      const addsChildren = depth > 0 ? 'flow' : undefined
      const opts = parent ? childOptions(random) : commonOptions(random)
      const plan = this.#plan({ opts, parent, addsChildren, isAttached: true })
      for (let i = depth > 0 ? random.below(3) : -1; i >= 0; i--) {
        plan.children.push(tree(random.below(depth), plan))
      }
      return plan
    }
    const asFlow = ({ queue, name, opts, children }: Plan): FlowJob => {
      const jobId = opts.attempts === 2 ? { jobId: name } : {}
      return {
        queue,
        id: name,
        data: name,
        opts: { ...opts, ...jobId },
        children: children.map(asFlow),
      }
    }
    const roots = (random.chance(0.2) ? [1, 2] : [1 + random.below(3)]).map(depth => tree(depth))
    const ids = await this.#app.addFlow(this.#flows, roots.map(asFlow))
    for (const [i, { name, queue, mayBeRemoved }] of roots.flatMap(familyOf).entries()) {
      const isStored = ids[i] === name && (this.#site.history(queue).jobs.has(name) || mayBeRemoved)
      demand('BULL-1', isStored === true, () => `the flow was added, but not its job ${name}`)
    }
    this.#site.onAcknowledged?.()
  }

  #pick(isEligible: (plan: Plan) => boolean): Plan | undefined {
    const all = [...this.#site.plans.values()].slice(-25).filter(isEligible)
    return all.length === 0 ? undefined : this.#site.random.pick(all)
  }

  /** A child that is added twice would come back after its removal. */
  async #remove(plan = this.#pick(each => !!each.job && !each.opts.parent)): Promise<void> {
    if (plan?.job === undefined) return
    const { job, queue } = plan
    const withChildren = plan.addsChildren === 'flow' && this.#site.random.chance(0.5)
    for (const each of withChildren ? familyOf(plan) : [plan]) each.mayBeRemoved = true
    if ((await this.queue(queue).remove(job.id, withChildren)) === 0) return
    this.#site.history(queue)
    demand('BULL-1', isGone(plan), () => `job ${job.id} was removed, but is ${job.state}`)
  }

  async #retry(
    plan = this.#pick(each => each.job?.state === 'failed' && holdsUpParent(each)),
  ): Promise<void> {
    if (plan?.job === undefined || plan.opts.deduplication !== undefined) return
    const job = { id: plan.job.id, opts: plan.opts } as MinimalJob
    await tolerating(this.queue(plan.queue).retryFinishedJob(job, 'failed'), -1, -3)
  }
}

export function isGone({ job, opts }: Plan): boolean {
  const isFinished = job?.state === 'completed' || job?.state === 'failed'
  return job?.state === 'removed' || (isFinished && opts.removeOnComplete === true)
}
