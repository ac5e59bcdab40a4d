// The search: runs without faults, then each single fault, then pairs, until a run fails.

import { once } from 'node:events'
import { connect } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { startTestCluster } from '../test-cluster/test-cluster.ts'
import { faultsAt, maxNth, nameOf, orderPairs, type Plan } from './plan.ts'
import { bugText, eventsOf, passText, type Result, runText } from './report.ts'
import { maxEvents, now } from './run.ts'
import { Service } from './service.ts'
import { clusterOptions, type Dependency, type Settings, settingsOf } from './settings.ts'
import { BugFoundError, type FindBugsOptions, type FindBugsReport, type FoundBug } from './types.ts'
import { Work } from './work.ts'

const repeatCount = 2
/** The first failure has had the whole timeout to go away. */
const repeatPatienceMs = 2_000
/** An acknowledgement after a longer pause may come from a timer, which most clients set to 5 s. */
const timerPauseMs = 200
const maxPauseMs = 6_000

export async function search(options: FindBugsOptions): Promise<FindBugsReport> {
  const settings = settingsOf(options)
  settings.signal?.throwIfAborted()
  for (const each of settings.dependencies) await checkReachable(each, settings)
  const spec = Object.entries(options).filter(([name]) => clusterOptions.includes(name))
  const config = { 'klamm.auto.create.topics.retriable': true, ...options.config }
  await using cluster = await startTestCluster({ ...Object.fromEntries(spec), config })
  const work = new Work(cluster, await cluster.faults.logRequests({ api: 'OffsetFetch' }))
  await using service = new Service(settings, cluster, work)
  settings.log('starting the service')
  await service.start()
  const report = await new Search(service).run()
  settings.log(passText(report))
  return report
}

async function checkReachable(dependency: Dependency, settings: Settings): Promise<void> {
  const { variable, host, port } = dependency
  const socket = connect({ host, port, timeout: settings.timeoutMs })
  socket.on('timeout', () => socket.destroy(new Error('timed out')))
  try {
    await once(socket, 'connect')
  } catch (error) {
    const why = systemCode(error) ?? error
    throw new ConfigError(`cannot connect to the dependency ${variable} at ${host}:${port}: ${why}`)
  } finally {
    socket.destroy()
  }
}

class Search {
  readonly #service: Service
  readonly #covered: string[] = []
  readonly #notReached: string[] = []
  readonly #warnings: string[] = []
  /** How `check` fails for an id without work, with that id removed. */
  #withoutWork: string | undefined

  constructor(service: Service) {
    this.#service = service
  }

  async run(): Promise<FindBugsReport> {
    const { only, instances, pairsForMs, skip = [] } = this.#service.settings
    const points = await this.#watch()
    const isWanted = (plan: Plan): boolean => !skip.some(text => nameOf(plan).includes(text))
    const all = faultsAt(points, instances).map(fault => [fault])
    const singles = only ? [only] : all.filter(isWanted)
    if (!only && singles.length < all.length)
      this.#warnings.push(`${all.length - singles.length} single fault(s) were skipped`)
    const groups: Plan[][] = []
    for (const [i, plan] of singles.entries()) {
      const later = await this.#try(plan, `${i + 1}/${singles.length}`)
      if (!only) groups.push(faultsAt(later, instances).map(fault => [...plan, fault]))
    }
    if (this.#covered.length === 0) {
      const sent =
        [...new Set(points)].join('; ') || 'nothing that a relay saw; name its dependencies'
      throw new ConfigError(`no fault was injected. Without faults, the service sent: ${sent}`)
    }
    const pairs = orderPairs(groups, points).filter(isWanted)
    const endMs = now() + pairsForMs
    let tried = 0
    for (const plan of pairs)
      if (now() < endMs) await this.#try(plan, `pair ${++tried}/${pairs.length}`)
    const warnings = [...this.#warnings, ...this.#gaps(points)]
    const pairsLeft = pairs.length - tried
    return { covered: this.#covered, notReached: this.#notReached, pairsLeft, warnings }
  }

  /** Resolves with the points of a run without faults. A run before it opens the connections. */
  async #watch(): Promise<string[]> {
    const service = this.#service
    service.settings.log('running without faults')
    this.#withoutWork = await service.checkWithoutWork()
    // No fault can show this, because the runs without faults commit offsets.
    const uncommitted = service.instances.flatMap(({ holdings }) =>
      holdings.committed.size === 0 ? [...holdings.startsAtEnd] : [],
    )
    for (const topic of new Set(uncommitted)) {
      this.#warnings.push(
        `the service seems to start at the end of "${topic}", so a crash before a partition's ` +
          'first commit loses records; set fromBeginning or auto.offset.reset=earliest',
      )
    }
    for (let round = 0; round < 2; round++) {
      const result = await service.attempt([])
      if (result.error !== undefined)
        throw new ConfigError(`a run without faults must pass, but it failed\n${runText(result)}`)
      for (const each of result.left) service.ignored.add(each)
      const { acknowledgement } = result.run.pauses
      if (acknowledgement > timerPauseMs)
        service.holdMs = Math.max(service.holdMs, Math.min(maxPauseMs, 2 * acknowledgement + 1_000))
    }
    const { pauses, points } = service.run
    service.quietMs = Math.min(maxPauseMs, service.quietMs + pauses.other)
    return [...points]
  }

  /** Throws BugFoundError, or resolves with the points that followed the last fault. */
  async #try(plan: Plan, progress: string): Promise<string[]> {
    const [service, name] = [this.#service, nameOf(plan)]
    service.settings.log(`[${progress}] ${name}`)
    const result = await service.attempt(plan)
    const { run, error, left } = result
    if (error !== undefined && run.injected === 0) {
      const before = this.#covered.at(-1) ?? 'none'
      const what = `a run failed before its fault was injected; the fault before it was: ${before}`
      throw new ConfigError(`${what}\n${runText(result)}`)
    }
    if (error !== undefined || (left.length > 0 && (await service.restart()).length > 0))
      throw await this.#confirm(plan.slice(0, run.injected || 1), result)
    if (left.length > 0)
      this.#warnings.push(`after ${name}, the service was restarted because ${left.join('; ')}`)
    const isReached = run.isComplete
    if (isReached) this.#covered.push(name)
    else this.#notReached.push(name)
    return isReached ? [...run.points] : []
  }

  async #confirm(plan: Plan, first: Result): Promise<BugFoundError> {
    const service = this.#service
    service.settings.log('that run failed; repeating it')
    let [repeats, recurred, last] = [0, 0, first]
    for (let round = 0; round < repeatCount; round++) {
      if (last.left.length > 0 && (await service.restart()).length > 0) break
      last = await service.attempt(plan, repeatPatienceMs)
      if (last.run.injected < plan.length) continue
      repeats += 1
      if (first.error === undefined ? last.left.length > 0 : last.error !== undefined) recurred += 1
    }
    const { run, error, left } = first
    const finished = error?.replaceAll(run.id, '') === this.#withoutWork ? 'missing' : 'wrong'
    const bug: FoundBug = {
      fault: nameOf(plan),
      outcome: left.length > 0 ? 'unfinished' : finished,
      events: eventsOf(run),
      runs: this.#covered.length + this.#notReached.length + 1,
      repeats,
      recurred,
      output: run.output,
    }
    return new BugFoundError(bugText(bug, first), bug)
  }

  *#gaps(points: readonly string[]): Iterable<string> {
    const { settings, instances, polling, ignored } = this.#service
    if (this.#withoutWork === undefined) yield 'check passes without act, so it may miss lost work'
    for (const target of ['Kafka', ...settings.dependencies.map(({ variable }) => variable)]) {
      if (!instances.some(({ targets }) => targets.has(target)))
        yield `the service never connected to the address that it got for ${target}`
    }
    for (const point of polling)
      if (!points.includes(point)) yield `${point} got no faults, because the idle service sends it`
    for (const [point, { length }] of Map.groupBy(points, each => each))
      if (length > maxNth(point))
        yield `${point} came ${length} times; the first ${maxNth(point)} got faults`
    if (points.length >= maxEvents) yield `only the first ${maxEvents} requests were watched`
    for (const text of ignored) yield `${text}, even while idle; runs stopped waiting for that`
  }
}
