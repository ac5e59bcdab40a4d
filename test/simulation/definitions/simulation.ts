// Deploys, restarts and rolls back the builds of a service in a random order, beside an operator,
// while brokers crash. In the end one build is left.

import type { Random } from '@klamm/base'
import type { SettingName, SettingValue } from '@klamm/client'
import { declarationLimits } from '@klamm/protocol/declarations'
import { SimWorld } from '@klamm/sim'
import type { RunResult } from '../seeds.ts'
import { Violation } from '../violation.ts'
import {
  type Build,
  choices,
  definitionOf,
  intervalsMs,
  optionsOf,
  randomBuild,
  schedulerIds,
} from './builds.ts'
import {
  allJobs,
  checkReports,
  checkSchedulers,
  checkSettings,
  checkTicks,
  checkUnknownNames,
  type Overrides,
  upsertedId,
  withReported,
} from './checks.ts'
import { Site, type SiteProcess } from './site.ts'

interface Instance extends SiteProcess {
  readonly build: Build
  readonly mail: ReturnType<typeof definitionOf>
  hasOpened: boolean
  hasWorker: boolean
}

export const defaultDeploysMs = 120_000
const { heartbeatMs, sessionMs } = declarationLimits
const maxIntervalMs = Math.max(...intervalsMs)
const maxRunning = 6

export async function simulateDefinitions(
  seed: number,
  durationMs: number = defaultDeploysMs,
): Promise<RunResult & Record<'processes' | 'ticks', number>> {
  const world = new SimWorld({ seed })
  const random = world.random('deploys')
  const site = new Site(world, random.chance(0.5) ? [1, 2, 3] : [1])
  for (const id of site.cluster.brokerIds) site.cluster.node(id).setWallOffset(random.below(500))
  const deploys = new Deploys(site, random)
  const failure = await site
    .run(() => deploys.run(durationMs))
    .then(
      () => undefined,
      (error: Error) => error,
    )
  const { trace, ticks, instances } = deploys
  return { failure, traceHash: world.trace.hash, trace, ticks, processes: instances.length }
}

class Deploys {
  readonly trace: string[] = []
  /** In the order of their starts. */
  readonly instances: Instance[] = []
  ticks = 0
  readonly #site: Site
  readonly #random: Random
  readonly #builds: readonly Build[]
  readonly #overrides: Overrides = { settings: new Map(), schedulers: new Map() }

  constructor(site: Site, random: Random) {
    this.#site = site
    this.#random = random
    this.#builds = Array.from({ length: 2 + random.below(3) }, () => randomBuild(random))
  }

  async run(durationMs: number): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    const some = () => random.pick(this.#builds)
    await this.#race()
    await (await site.operator()).upsertJobScheduler(
      upsertedId,
      { every: maxIntervalMs, missed: 'all' },
      { name: 'send' },
    )
    const steps = [
      () => this.#start(some()),
      () => this.#start(some()),
      () => this.#use(random.pick(this.#running)),
      () => this.#use(random.pick(this.#running)),
      () => this.#deploy(some()),
      () => this.#race(),
      () => this.#race(),
      () => this.#operate(),
      () => this.#operate(),
      () => this.#stop(random.pick(this.#running)),
      () => site.sleep(random.pick([1_000, heartbeatMs, heartbeatMs, sessionMs + heartbeatMs])),
      () => this.#crashBroker(),
    ]
    while (site.world.scheduler.nowMs < durationMs) {
      await random.pick(steps)()
      await site.sleep(500)
      await this.#checkOrder()
      while (this.#running.length > maxRunning) await this.#stop(random.pick(this.#running))
    }
    await this.#finish(random.pick(this.#running))
  }

  get #running(): Instance[] {
    return this.instances.filter(({ node }) => node.isUp)
  }

  #note(text: string): void {
    this.trace.push(`${Math.round(this.#site.world.scheduler.nowMs)} ${text}`)
  }

  /** Like an API, it opens the queue only when it is first used. */
  async #start(build: Build): Promise<Instance> {
    const process = await this.#site.start()
    const instance = {
      ...process,
      build,
      mail: definitionOf(build, process.kafka),
      hasOpened: false,
      hasWorker: false,
    }
    this.instances.push(instance)
    this.#note(
      `start ${process.node.name} ${JSON.stringify({ ...build, settings: [...build.settings] })}`,
    )
    return instance
  }

  async #use(instance: Instance, works: boolean = this.#random.chance(0.4)): Promise<void> {
    const { build, mail, node } = instance
    this.#note(`${node.name} ${works ? 'works' : 'adds'}`)
    instance.hasOpened = true
    const options = build.settings.get('ordered') ? {} : { priority: 1 }
    await mail.add(this.#random.pick(build.jobs), undefined, options).catch((error: Error) => {
      throw new Violation('JOB-70', `an add of ${node.name} was rejected: ${error.message}`)
    })
    if (!works) return
    instance.hasWorker = true
    const worker = await mail.worker(Object.fromEntries(build.jobs.map(name => [name, () => {}])))
    worker.on('error', () => {})
  }

  async #stop({ mail, node }: Instance): Promise<void> {
    if (this.#running.length === 1) return
    this.#note(`stop ${node.name}`)
    if (this.#random.chance(0.5)) await mail.close()
    node.crash()
  }

  async #deploy(build: Build): Promise<void> {
    for (const old of this.#running.slice(0, 3)) {
      await this.#use(await this.#start(build))
      await this.#use(old)
      await this.#stop(old)
    }
  }

  /** Several processes open the queue at the same moment, beside the operator if it exists. */
  async #race(): Promise<void> {
    const exists = this.instances.length > 0
    for (let i = 0; i < 2; i++) await this.#start(this.#random.pick(this.#builds))
    const uses = this.#running.filter(({ hasOpened }) => !hasOpened).map(each => this.#use(each))
    await Promise.all([...uses, exists && this.#operateSetting()])
  }

  async #crashBroker(): Promise<void> {
    const site = this.#site
    const id = this.#random.pick(site.cluster.brokerIds)
    const instance = await this.#start(this.#random.pick(this.#builds))
    const crash = async (): Promise<void> => {
      await site.sleep(this.#random.below(30))
      this.#note(`crash broker ${id}`)
      site.cluster.crash(id, 'process')
      await site.sleep(2_000)
      site.cluster.start(id)
    }
    await Promise.all([this.#use(instance), crash()])
    await site.sleep(heartbeatMs + 5_000)
  }

  async #operateSetting(): Promise<void> {
    const [queue, random, { settings }] = [
      await this.#site.operator(),
      this.#random,
      this.#overrides,
    ]
    if (settings.size > 0 && random.chance(0.5)) {
      const name = random.pick([...settings.keys()])
      this.#note(`clear ${name}`)
      settings.delete(name)
      await queue.clearOverrides([name])
      return
    }
    const [name, values] = random.pick(
      [...choices].filter(([each]) => each !== 'ordered' && each !== 'partitions'),
    )
    const value = random.pick(values)
    this.#note(`override ${name} ${JSON.stringify(value)}`)
    settings.set(name, value)
    await queue.overrideSettings(optionsOf([[name, value]]))
  }

  async #operate(): Promise<void> {
    const [queue, { schedulers }] = [await this.#site.operator(), this.#overrides]
    const id = this.#random.pick(schedulerIds)
    const action = this.#random.pick(['pause', 'remove', 'resume', 'run', 'set'] as const)
    if (action === 'set') return await this.#operateSetting()
    this.#note(`${action} ${id}`)
    if (action === 'run') await queue.runJobScheduler(id)
    if (action === 'pause' && (await queue.pauseJobScheduler(id))) schedulers.set(id, 'paused')
    if (action === 'resume' && (await queue.resumeJobScheduler(id))) schedulers.delete(id)
    if (action !== 'remove') return
    if (await queue.removeJobScheduler(id, { force: true })) schedulers.set(id, 'removed')
    else schedulers.delete(id)
  }

  /**
   * While the process runs that started last among those that declare something, that holds. Once a
   * process with a worker has declared it, only such processes count.
   */
  async #checkOrder(): Promise<void> {
    const queue = await this.#site.operator()
    const deciding = (declares: (build: Build) => boolean): Build | undefined => {
      const all = this.instances.filter(each => each.hasOpened && declares(each.build))
      const last = all.findLast(({ hasWorker }) => hasWorker) ?? all.at(-1)
      return last?.node.isUp ? last.build : undefined
    }
    const declared = new Map<SettingName, SettingValue>()
    for (const name of choices.keys()) {
      const value = deciding(({ settings }) => settings.has(name))?.settings.get(name)
      if (value !== undefined) declared.set(name, value)
    }
    // Any process may turn the order on against a worker, and only a new one turns it off again.
    const ordering = this.instances.filter(
      ({ hasOpened, build }) => hasOpened && build.settings.get('ordered'),
    )
    const hasWorkers = this.instances.some(({ hasWorker }) => hasWorker)
    if (hasWorkers && ordering.length > 0 && !declared.get('ordered')) declared.delete('ordered')
    await checkSettings('JOB-70', queue, declared, this.#overrides)
    const build = deciding(({ schedulers }) => schedulers !== undefined)
    if (build !== undefined) await checkSchedulers('JOB-70', queue, build, this.#overrides)
  }

  /** No process starts any more, so the build that is left may have started before the others. */
  async #finish(survivor: Instance): Promise<void> {
    const [site, overrides, { build }] = [this.#site, this.#overrides, survivor]
    const queue = await site.operator()
    await this.#use(survivor, true)
    for (const each of this.#running) if (each.build !== build) await this.#stop(each)
    // A new leader, as after the election of preferred leaders, starts the builds' sessions again.
    for (let epoch = -1; epoch !== site.leaderEpoch;) {
      epoch = site.leaderEpoch
      await site.sleep(sessionMs + heartbeatMs + 2_000)
    }
    const sinceMs = site.cluster.node(1).wallMs
    await site.sleep(maxIntervalMs + 2_000)
    const expected = await withReported(queue, build)
    await checkSettings('JOB-71', queue, expected.settings, overrides)
    await checkSchedulers('JOB-71', queue, expected, overrides)
    const names = this.instances.flatMap(each =>
      each.hasOpened ? [...each.build.settings.keys()] : [],
    )
    await checkReports(queue, build, new Set(names), overrides)
    const jobs = await allJobs(queue)
    await checkUnknownNames(queue, jobs, build)
    this.ticks = checkTicks(jobs, expected, overrides, sinceMs)
  }
}
