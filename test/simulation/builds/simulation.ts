// Three services deploy, roll back, scale to zero and run old scripts, each at its own times, while
// brokers and instances crash. In the end a mended build is deployed.

import type { Random } from '@klamm/base'
import { type Kafka, KafkaError } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { Site, type SiteProcess } from '../definitions/site.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import {
  type Definitions,
  definitionsOf,
  eventHandlers,
  jobHandlers,
  subscriptionName,
  tickMs,
} from './application.ts'
import { type Build, mendedBuild, randomBuilds } from './builds.ts'
import { findOpenWork } from './checks.ts'
import { Ledger, type Work } from './ledger.ts'

const services = ['billing', 'worker', 'shop'] as const
type Service = (typeof services)[number]

interface Instance extends SiteProcess, Definitions {
  readonly service: Service
  readonly build: Build
}

export const defaultDeploysMs = 240_000
/** How long the checker waits for anything. */
const patienceMs = 15 * 60_000

export async function simulateBuilds(
  seed: number,
  durationMs: number = defaultDeploysMs,
): Promise<RunResult & Record<'deploys' | 'sent' | 'ticks', number>> {
  const world = new SimWorld({ seed })
  const random = world.random('builds')
  const site = new Site(world, seed % 3 === 0 ? [1, 2, 3] : [1])
  const run = new Run(site, random)
  const failure = await site
    .run(() => run.go(durationMs))
    .then(
      () => undefined,
      (error: Error) => error,
    )
  const { trace, deploys, ledger } = run
  return {
    failure,
    traceHash: world.trace.hash,
    trace,
    deploys,
    sent: ledger.all.length,
    ticks: ledger.dueTicks.size,
  }
}

class Run {
  readonly trace: string[] = []
  readonly ledger = new Ledger()
  deploys = 0
  readonly #site: Site
  readonly #random: Random
  readonly #builds: readonly Build[]
  readonly #instances = new Set<Instance>()
  /** The build that each service has deployed last. */
  readonly #deployed: Record<Service, Build>
  /** The schedulers that the workers mean, and since when. */
  readonly #schedulers = new Map<string, number>()
  /** The events for which a build of billing has had a handler, and those that one has ignored. */
  readonly #handled = new Set<string>()
  readonly #ignored = new Set<string>()
  /** The events that were published before any build of billing had their handler. */
  readonly #early: Work[] = []

  constructor(site: Site, random: Random) {
    this.#site = site
    this.#random = random
    this.#builds = randomBuilds(random)
    const [first] = this.#builds as [Build]
    this.#deployed = { billing: first, worker: first, shop: first }
    for (const build of this.#builds) this.#note(JSON.stringify(build))
  }

  async go(durationMs: number): Promise<void> {
    const { kafka } = await this.#site.start()
    for (const service of services) await this.#deploy(service, this.#deployed[service])
    await this.#deploy('worker', this.#deployed.worker)
    await this.#live(durationMs)
    await this.#check(kafka, false)
    const mended = mendedBuild(this.#builds, this.#deployed.worker)
    for (const service of services) await this.#deploy(service, mended)
    const queue = await this.#site.operator()
    for (const { id, hasMetBug, finished, isDone } of this.ledger.all) {
      if (id && hasMetBug && !isDone && finished.size === 0) await queue.retry(id)
    }
    await this.#check(kafka, true)
  }

  async #live(durationMs: number): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    const endMs = site.world.scheduler.nowMs + durationMs
    const repeat = async (maxPauseMs: number, work: () => unknown): Promise<void> => {
      while (site.world.scheduler.nowMs < endMs) {
        await site.sleep(random.below(maxPauseMs))
        await work()
      }
    }
    await Promise.all([
      ...services.map(service => repeat(40_000, () => this.#operate(service))),
      repeat(3_000, () => {
        for (const shop of this.#of('shop')) void this.#request(shop)
      }),
      repeat(80_000, () => this.#script()),
      repeat(80_000, () => this.#crashBroker()),
    ])
  }

  async #operate(service: Service): Promise<void> {
    const current = this.#deployed[service]
    const move = this.#random.pick([1, 1, 1, 2, -1, -1, 0, 'zero'] as const)
    if (move !== 'zero')
      return await this.#deploy(service, this.#builds[current.number + move] ?? current)
    for (const instance of this.#of(service)) await this.#stop(instance)
    await this.#site.sleep(this.#random.pick([5_000, 90_000]))
  }

  /** Starts one or two instances, and stops the old ones in between. */
  async #deploy(service: Service, build: Build): Promise<void> {
    const old = this.#of(service)
    this.deploys += 1
    this.#deployed[service] = build
    if (service === 'worker') this.#noteTicks(build)
    for (let i = this.#random.below(2); i >= 0; i--) {
      await this.#start(service, build)
      await this.#site.sleep(this.#random.pick([0, 3_000, 12_000]))
      for (const instance of old.splice(0, i === 0 ? old.length : 1)) await this.#stop(instance)
    }
    if (service !== 'worker') return
    await this.#eventually(() => this.#findUndeclared())
    for (const id of build.schedulers)
      this.#schedulers.set(id, this.#schedulers.get(id) ?? this.#wallMs)
  }

  async #start(service: Service, build: Build): Promise<Instance> {
    const process = await this.#site.start()
    process.node.setWallOffset(this.#random.below(500))
    const instance = { ...process, ...definitionsOf(build, process.kafka), service, build }
    this.#note(`start ${service} ${process.node.name} with build ${build.number}`)
    const options = { concurrency: 4 }
    if (service === 'worker') await instance.queue.worker(jobHandlers(build, this.ledger), options)
    if (service === 'billing') {
      await instance.topic.subscribe(subscriptionName, eventHandlers(build, this.ledger), options)
      for (const name of build.events) {
        if (build.handled.includes(name)) this.#handled.add(name)
        else if (!this.#handled.has(name)) this.#ignored.add(name)
      }
    }
    this.#instances.add(instance)
    return instance
  }

  async #stop(instance: Instance): Promise<void> {
    const isKilled = this.#random.chance(0.3)
    this.#note(`${isKilled ? 'kill' : 'stop'} ${instance.service} ${instance.node.name}`)
    this.#instances.delete(instance)
    if (!isKilled) await Promise.all([instance.queue.close(), instance.topic.close()])
    instance.node.crash()
  }

  async #script(): Promise<void> {
    const newest = Math.max(...services.map(each => this.#deployed[each].number))
    const script = await this.#start('shop', this.#random.pick(this.#builds.slice(0, newest + 1)))
    this.#instances.delete(script)
    await this.#request(script, 'job')
    await this.#stop(script)
  }

  async #request({ build, queue, topic }: Instance, given?: Work['kind']): Promise<void> {
    const random = this.#random
    const kind =
      given ??
      random.pick(['job', 'event', 'event', 'event', 'order', 'declined', 'cancelled'] as const)
    const name = random.pick(
      kind === 'job' ? build.jobs : kind === 'event' ? build.events : ['order'],
    )
    const work = this.ledger.add(kind, name)
    const data = { work: work.number, currency: random.pick(build.currencies) }
    this.#note(`send ${kind} ${name} ${JSON.stringify(data)}`)
    try {
      if (kind === 'event') {
        if (!this.#handled.has(name)) this.#early.push(work)
        const { partition, offset } = await topic.publish(name, data, {
          key: `${random.below(12)}`,
        })
        work.id = `${partition}-${offset}`
      } else work.id = (await queue.add(name, data)).id
      if (kind !== 'cancelled') return
      await this.#site.sleep(random.below(40_000))
      await (await this.#site.operator()).cancel(work.id)
    } catch (error) {
      if (!KafkaError.is(error)) throw error
    }
  }

  async #crashBroker(): Promise<void> {
    const { cluster } = this.#site
    const id = this.#random.pick(cluster.brokerIds)
    this.#note(`crash broker ${id}`)
    cluster.crash(id, this.#random.pick(['process', 'power'] as const))
    await this.#site.sleep(this.#random.below(8_000))
    cluster.start(id)
    await this.#site.sleep(15_000)
  }

  /** A tick is due if all workers have meant it, and still do one interval later. */
  #noteTicks(next: Build): void {
    for (const [id, sinceMs] of this.#schedulers) {
      for (let ms = Math.ceil(sinceMs / tickMs) * tickMs; ms < this.#wallMs - tickMs; ms += tickMs)
        this.ledger.dueTicks.add(`${id}:${ms}`)
      if (!next.schedulers.includes(id)) this.#schedulers.delete(id)
    }
  }

  async #findUndeclared(): Promise<string | undefined> {
    const [queue, { rate, schedulers }] = [await this.#site.operator(), this.#deployed.worker]
    const ids = (await queue.getJobSchedulers()).map(({ id }) => id)
    const found = `${Object((await queue.getSettings()).limiter).max} ${ids.sort()}`
    const meant = `${rate} ${schedulers.toSorted()}`
    return found === meant ? undefined : `the rate and schedulers are ${found}, and not ${meant}`
  }

  async #check(kafka: Kafka, isMended: boolean): Promise<void> {
    const queue = await this.#site.operator()
    this.#note('check')
    this.#noteTicks(this.#deployed.worker)
    for (const work of this.#early) work.isExempt ||= this.#ignored.has(work.name)
    await this.#eventually(() => findOpenWork(this.ledger, kafka, queue, isMended))
    await this.#eventually(() => this.#findUndeclared())
  }

  async #eventually(find: () => Promise<string | undefined>): Promise<void> {
    for (let pauseMs = 2_000; ; pauseMs *= 2) {
      const problem = await find()
      if (problem === undefined) return
      demand('DEPLOY-1', pauseMs < patienceMs, () => problem)
      await this.#site.sleep(pauseMs)
    }
  }

  #of(service: Service): Instance[] {
    return [...this.#instances].filter(each => each.service === service)
  }

  get #wallMs(): number {
    return this.#site.cluster.node(1).wallMs
  }

  #note(text: string): void {
    this.trace.push(`${Math.round(this.#site.world.scheduler.nowMs)} ${text}`)
  }
}
