// Compares the report of `checkDeploy` before each deploy with what the new build then does to the
// same jobs and events (invariant DEPLOY-4). The old build stops first, so that it takes none.

import type { Random } from '@klamm/base'
import type { Kafka, Queue } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { checkDeploy } from '../../../packages/testing/src/check-deploy/check-deploy.ts'
import type { DeployFinding } from '../../../packages/testing/src/check-deploy/types.ts'
import { Site } from '../definitions/site.ts'
import { demand } from '../violation.ts'
import {
  definitionsOf,
  eventHandlers,
  jobHandlers,
  subscriptionName,
  topicName,
} from './application.ts'
import { type Build, randomBuilds } from './builds.ts'
import { Ledger, textOf, type Work } from './ledger.ts'

/** Longer than an order's sleep, a build's end and the next try of a rejected job together. */
const settleMs = 180_000

/** Resolves with how often each outcome has occurred. Rejects with a `Violation`. */
export async function simulateForecasts(seed: number): Promise<Record<string, number>> {
  const site = new Site(new SimWorld({ seed }))
  const run = new Run(site, site.world.random('builds'))
  await site.run(() => run.go())
  return run.outcomes
}

class Run {
  readonly outcomes: Record<string, number> = {}
  readonly #ledger = new Ledger()
  /** The jobs that were cancelled to test a finding about their undos. */
  readonly #cancelled = new Set<string | undefined>()
  readonly #site: Site
  readonly #random: Random

  constructor(site: Site, random: Random) {
    this.#site = site
    this.#random = random
  }

  async go(): Promise<void> {
    const builds = randomBuilds(this.#random)
    let [old] = builds as [Build]
    let stop = await this.#start(old)
    const { kafka } = await this.#site.start()
    const jobs = await this.#site.operator()
    const events = await kafka.queue(`${topicName}:${subscriptionName}`, { create: false })
    for (const build of [...builds.slice(1), this.#random.pick(builds)]) {
      const started = await this.#send(old)
      await this.#site.sleep(10_000)
      await stop()
      for (const { kind, id = '' } of started) if (kind === 'cancelled') await jobs.cancel(id)
      const unread = await this.#send(this.#random.pick(builds))
      await this.#site.sleep(2_000)
      const [stored, omitted] = [new Map<Work, number>(), [] as Work[]]
      for (const work of this.#ledger.all) {
        const job = await unfinished(work.kind === 'event' ? events : jobs, work)
        if (job || unread.includes(work)) stored.set(work, job?.steps?.length ?? 0)
        else if (work.kind === 'event' && !work.isDone) omitted.push(work)
        work.hasMetBug = false
      }
      const named = await this.#report(build, kafka, jobs)
      stop = await this.#start(build)
      await this.#site.sleep(settleMs)
      // The passed-over events that this build gets.
      for (const work of omitted)
        if (named.has(work.id ?? '') || (await unfinished(events, work))) stored.set(work, 0)
      for (const [work, steps] of stored) {
        const outcome = named.get(work.id ?? '') ?? 'fine'
        named.delete(work.id ?? '')
        this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1
        // The check runs no code after a job's last stored step, so it cannot know a bug there.
        const isBeyond = steps === 0 || (steps === 1 && build.bug === 'after' && outcome === 'fine')
        const seen = work.hasMetBug && isBeyond ? 'fine' : await fateOf(work, jobs, events)
        const isRight =
          outcome === 'unchecked'
            ? (work.kind === 'cancelled' || this.#cancelled.has(work.id)) && steps > 0
            : seen === (outcome === 'change' ? 'skipped' : outcome)
        demand(
          'DEPLOY-4',
          isRight,
          () => `${textOf(work)} is ${seen}, but was reported as ${outcome}`,
        )
      }
      demand('DEPLOY-4', named.size === 0, () => `the report names finished work: ${[...named]}`)
      old = build
    }
  }

  async #report(build: Build, against: Kafka, jobs: Queue): Promise<Map<string, string>> {
    const scratch = new Ledger()
    for (const { kind, name } of this.#ledger.all) scratch.add(kind, name)
    scratch.ran = work => void Object.assign(work, { isDone: true })
    const { queue, topic } = definitionsOf(build, against)
    const named = new Map<string, string>()
    const withoutUndo: string[] = []
    const onJob = (id: string, { outcome, message }: DeployFinding): void => {
      named.set(id, outcome)
      if (message.startsWith('if it fails or is cancelled')) withoutUndo.push(id)
    }
    await checkDeploy(
      [
        [queue, jobHandlers(build, scratch)],
        [topic, { [subscriptionName]: eventHandlers(build, scratch) }],
      ],
      { against, allow: () => true, onJob },
    )
    const hasRun = scratch.all.some(({ isDone, undone }) => isDone || undone.size > 0)
    demand('DEPLOY-4', !hasRun, () => 'the check has run a job, a step or an undo')
    for (const id of withoutUndo) if (await jobs.cancel(id)) this.#cancelled.add(id)
    return named
  }

  async #start(build: Build): Promise<() => Promise<void>> {
    const { kafka, node } = await this.#site.start()
    node.setWallOffset(0)
    const { queue, topic } = definitionsOf(build, kafka)
    // An event that its own handler fails would be retried for hours.
    const ofEvents = eventHandlers({ ...build, bug: undefined }, this.#ledger)
    await queue.worker(jobHandlers(build, this.#ledger), { concurrency: 8 })
    await topic.subscribe(subscriptionName, ofEvents, { concurrency: 8 })
    return async () => {
      await Promise.all([queue.close(), topic.close()])
      node.crash()
    }
  }

  async #send(build: Build): Promise<Work[]> {
    const { kafka, node } = await this.#site.start()
    const { queue, topic } = definitionsOf(build, kafka)
    const sent: Work[] = []
    for (let i = 0; i < 12; i++) {
      const kind = this.#random.pick(['job', 'event', 'event', 'order', 'cancelled'] as const)
      const names = kind === 'job' ? build.jobs : kind === 'event' ? build.events : ['order']
      const work = this.#ledger.add(kind, this.#random.pick(names))
      const data = { work: work.number, currency: this.#random.pick(build.currencies) }
      if (kind === 'event') {
        // Each has its own key, so that the new build reaches all.
        const at = await topic.publish(work.name, data, { key: `${work.number}` })
        work.id = `${topicName}-${at.partition}-${at.offset}`
      } else work.id = (await queue.add(work.name, data)).id
      sent.push(work)
    }
    node.crash()
    return sent
  }
}

async function unfinished(queue: Queue, { id = '', isDone }: Work) {
  const job = isDone ? undefined : await queue.getJob(id)
  return job?.finishedAt === undefined ? job : undefined
}

async function fateOf(work: Work, jobs: Queue, events: Queue): Promise<string> {
  if (work.isDone) return 'fine'
  const job = await (work.kind === 'event' ? events : jobs).getJob(work.id ?? '')
  if (job === undefined || job.state === 'blocked') return 'skipped'
  if (job.state === 'cancelled' && job.undo?.state !== 'failed') return 'fine'
  if (job.finishedAt !== undefined) return 'failed'
  if (job.held || job.unhandled) return 'held'
  return job.error?.includes('is invalid') ? 'rejected' : job.state
}
