// The search: runs without faults, then each single fault, then pairs, until a run fails.

import { once } from 'node:events'
import { connect } from 'node:net'
import { ConfigError } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { InconclusiveError } from '../inconclusive-error.ts'
import { startTestCluster } from '../test-cluster/test-cluster.ts'
import type { Dependency } from './dependencies.ts'
import {
  connectionGaps,
  dependencyGaps,
  type Gap,
  refusalGaps,
  type Sightings,
  setUpGaps,
  unseenResult,
  withWaiver,
} from './gaps.ts'
import { withoutRareWords } from './path-names.ts'
import { cheapFirst, faultsAt, maxNth, nameOf, orderPairs, type Plan, parsePlan } from './plan.ts'
import { type Sent, suspectsIn, timerPauseMs } from './polls.ts'
import { bugText, eventsOf, passText, type Result, runText } from './report.ts'
import { maxEvents, maxRounds, now } from './run.ts'
import { maxPauseMs, notRestarted, raiseStartLimit, Service } from './service.ts'
import { clusterOptions, type Settings, settingsOf } from './settings.ts'
import { oneLine } from './text.ts'
import { BugFoundError, type FindBugsOptions, type FindBugsReport, type FoundBug } from './types.ts'
import { Work } from './work.ts'

const repeatCount = 2
/** The first failure has had its whole time to go away. */
const repeatWorkMs = 8_000
/** The first run opens the connections. A run that shows a new poll is followed by another. */
const cleanRuns = { least: 2, most: 4 }
const inheritedBroker =
  'warning: KAFKA_BROKER keeps the value that this process has. If the service finds its broker ' +
  'by it, set env: { KAFKA_BROKER: undefined }, or run env -u KAFKA_BROKER klamm test'

export async function search(options: FindBugsOptions): Promise<FindBugsReport> {
  const settings = settingsOf(options)
  settings.signal?.throwIfAborted()
  for (const each of settings.dependencies) await checkReachable(each, settings)
  const spec = Object.entries(options).filter(([name]) => clusterOptions.includes(name))
  const config = { 'klamm.auto.create.topics.retriable': true, ...options.config }
  await using cluster = await startTestCluster({ ...Object.fromEntries(spec), config })
  const work = new Work(cluster, await cluster.faults.logRequests({ api: 'OffsetFetch' }))
  await using service = new Service(settings, cluster, work)
  if (process.env.KAFKA_BROKER && !('KAFKA_BROKER' in { ...options.env, ...options.dependencies }))
    settings.log(inheritedBroker)
  settings.log('starting the service')
  let report: FindBugsReport
  try {
    await service.start()
    report = await new Search(service).run()
  } catch (error) {
    if (error instanceof ConfigError && !(error instanceof Refused))
      checkRefusals(service, error.message)
    throw error
  }
  if (report.gaps?.length) throw new InconclusiveError(passText(report), { report })
  settings.log(passText(report))
  return report
}

function unaccepted(gaps: readonly Gap[], { skip = [] }: Settings): string[] {
  return gaps.filter(({ subject }) => !skip.includes(subject)).map(withWaiver)
}

class Refused extends InconclusiveError {}

/** A request that the brokers refuse may be the cause of any failure, and may hide any bug. */
function checkRefusals({ work, settings }: Service, ...seen: string[]): void {
  const gaps = unaccepted(refusalGaps(work.refusals), settings)
  if (gaps.length > 0) throw new Refused([...gaps, ...seen].join('\n'))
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

function late(plan: Plan, what: string, result: Result): InconclusiveError {
  const fault = nameOf(plan)
  return new InconclusiveError(`after ${fault}, ${what}\n${runText(result)}`, { fault })
}

class Search {
  readonly #service: Service
  readonly #covered: string[] = []
  readonly #notReached: string[] = []
  readonly #warnings: string[] = []
  /** How `check` fails for an id without work, with that id removed. */
  #withoutWork: string | undefined
  #startsAtEnd: readonly string[] = []
  /** The requests of a run without faults. */
  #usual: readonly Sent[] = []

  constructor(service: Service) {
    this.#service = service
  }

  async run(): Promise<FindBugsReport> {
    const { only, instances, pairsForMs, skip = [] } = this.#service.settings
    const points = await this.#watch()
    checkRefusals(this.#service)
    // `only` may name a slow poll.
    for (const { point } of only ?? [])
      if (!points.includes(point)) this.#service.polling.delete(point)
    const isWanted = (plan: Plan): boolean =>
      !skip.some(text => nameOf(plan).includes(withoutRareWords(text)))
    const all = faultsAt(points, instances).map(fault => [fault])
    const { startMs, startKeys } = this.#service
    const singles = only ? [only] : cheapFirst(all.filter(isWanted), startMs)
    if (!only && singles.length < all.length)
      this.#warnings.push(`${all.length - singles.length} single fault(s) were skipped`)
    const groups: Plan[][] = []
    for (const [i, plan] of singles.entries()) {
      const later = await this.#try(plan, `${i + 1}/${singles.length}`)
      if (!only) groups.push(faultsAt(later, instances).map(fault => [...plan, fault]))
    }
    // The report does not depend on how fast the machine is.
    const names = all.map(nameOf)
    this.#covered.sort((a, b) => names.indexOf(a) - names.indexOf(b))
    if (this.#covered.length === 0) {
      const sent =
        [...new Set(points)].join('; ') || 'nothing that a relay saw; name its dependencies'
      const what = `no fault was injected. Without faults, the service sent: ${sent}`
      throw new InconclusiveError(this.#withGaps(what))
    }
    const ordered = orderPairs(groups, [...points, ...startKeys])
    const pairs = cheapFirst(ordered.filter(isWanted), startMs)
    const endMs = now() + pairsForMs
    let tried = 0
    for (const plan of pairs)
      if (now() < endMs) await this.#try(plan, `pair ${++tried}/${pairs.length}`)
    const excluded = all.filter(plan => only !== undefined || !isWanted(plan)).map(nameOf)
    const found = [
      ...this.#gaps(excluded),
      ...this.#setUpGaps(points),
      ...refusalGaps(this.#service.work.refusals),
    ]
    const gaps = unaccepted(found, this.#service.settings)
    const accepted = found.filter(({ subject }) => skip.includes(subject))
    const warnings = [
      ...accepted.map(({ text }) => text),
      ...this.#warnings,
      ...this.#limits(points),
    ]
    const pairsLeft = pairs.length - tried
    return { covered: this.#covered, notReached: this.#notReached, pairsLeft, gaps, warnings }
  }

  /** Resolves with the points of a run without faults. */
  async #watch(): Promise<string[]> {
    const service = this.#service
    service.settings.log('running without faults')
    this.#withoutWork = await service.checkWithoutWork()
    const { timeoutMs, lateResultMs } = service.settings
    const watched = new Set<string>()
    for (let round = 1; ; round++) {
      const result = await service.attempt([], timeoutMs, lateResultMs)
      this.#checkTimeout(result)
      if (result.error !== undefined) {
        const what = `a run without faults must pass, but it failed\n${runText(result)}`
        const hint = '\nIf the service was still starting, set ready or --ready'
        throw new ConfigError(this.#withGaps(result.run.sent.length > 0 ? what : what + hint))
      }
      for (const each of result.left) service.ignored.add(each)
      const { acknowledgement } = result.run.pauses
      // Most clients that acknowledge on a timer set it to 5 s.
      if (acknowledgement > timerPauseMs)
        service.holdMs = Math.max(service.holdMs, Math.min(maxPauseMs, 2 * acknowledgement + 1_000))
      const suspects = [...service.suspects, ...suspectsIn(result.run.sent)].filter(
        key => !watched.has(key) && !service.polling.has(key),
      )
      if (round >= (suspects.length > 0 ? cleanRuns.most : cleanRuns.least)) break
      for (const key of suspects) watched.add(key)
      if (suspects.length > 0) await service.confirmPolls(suspects)
    }
    service.endLearning()
    // No fault can show this, because the runs without faults have committed offsets.
    const atEnd = service.instances.flatMap(({ holdings }) => [...holdings.startsAtEnd])
    this.#startsAtEnd = [...new Set(atEnd)]
    const { pauses, points, sent } = service.run
    // The search goes on, because it may still find a bug.
    const known = [...connectionGaps(this.#sightings()), ...this.#setUpGaps(points)]
    for (const text of unaccepted(known, service.settings)) service.settings.log(`gap: ${text}`)
    this.#usual = sent
    const pauseMs = Math.max(pauses.other, service.pollIntervalMs)
    service.quietMs = Math.min(maxPauseMs, service.quietMs + pauseMs)
    return [...points]
  }

  /** Throws BugFoundError, or resolves with the points that followed the last fault. */
  async #try(plan: Plan, progress: string): Promise<string[]> {
    const [service, name] = [this.#service, nameOf(plan)]
    service.settings.log(`[${progress}] ${name}`)
    const { timeoutMs, lateResultMs, given } = service.settings
    // A poll may be what recovers the work, after a lease has run out.
    const pollsMs = given.lateResultMs === undefined ? maxRounds * service.pollIntervalMs : 0
    const result = await service.attempt(plan, timeoutMs + pollsMs, lateResultMs + pollsMs)
    const { run, error, left } = result
    if (error !== undefined && run.injected === 0) {
      this.#checkTimeout(result)
      const before = this.#covered.at(-1) ?? 'none'
      const what = `a run failed before its fault was injected; the fault before it was: ${before}`
      throw new ConfigError(`${what}\n${runText(result)}`)
    }
    const stuck = error === undefined && left.length > 0 ? await service.restart() : left
    await this.#checkRestart(stuck, plan, result)
    if (error !== undefined || stuck.length > 0)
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
    const { run, error, left } = first
    const { timeoutMs } = service.settings
    const workMs = left.length > 0 ? Math.min(timeoutMs, repeatWorkMs) : timeoutMs
    let [repeats, recurred, last] = [0, 0, first]
    for (let round = 0; round < repeatCount; round++) {
      if (last.left.length > 0 && (await service.restart()).length > 0) break
      last = await service.attempt(plan, workMs, 0)
      if (last.run.injected < plan.length) continue
      repeats += 1
      if (error === undefined ? last.left.length > 0 : last.error !== undefined) recurred += 1
    }
    if (error !== undefined && (await service.passes(run.id)))
      await this.#ruleOutDelay(plan, first, last)
    checkRefusals(service, `this may be why a run failed after ${nameOf(plan)}`, runText(first))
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
    // A client whose commits the brokers refuse also loses records, but for another reason.
    const notes = [...service.ignored].map(text => `warning: ${oneLine(text)}, even while idle`)
    for (const { text } of refusalGaps(service.work.refusals)) notes.push(`warning: ${text}`)
    return new BugFoundError([bugText(bug, first), ...notes].join('\n'), bug)
  }

  /** The result has come after all: late, or only because of the work and restarts since. */
  async #ruleOutDelay(plan: Plan, first: Result, last: Result): Promise<void> {
    const service = this.#service
    const { timeoutMs, lateResultMs, log } = service.settings
    log('its result has come by now; repeating it with more time')
    if (last.left.length > 0) await service.restart()
    const ms = 2 * Math.max(timeoutMs, lateResultMs)
    const patient = await service.attempt(plan, ms, ms)
    await this.#checkRestart(patient.left, plan, first)
    if (patient.error !== undefined || !patient.run.isComplete) return
    const isOwn = first.left.length === 0 && lateResultMs !== timeoutMs
    const option = isOwn ? 'lateResultMs or --late-result-ms' : 'timeoutMs or --timeout-ms'
    const advice = first.isTimeout ? raiseStartLimit : `Raise ${option}`
    throw late(plan, `the right result came late. ${advice}`, first)
  }

  /** A start is slow if it ends after all. Otherwise it counts as one that hangs. */
  async #checkRestart(left: readonly string[], plan: Plan, result: Result): Promise<void> {
    if (left.some(each => each.endsWith(notRestarted)) && (await this.#service.comesUp()))
      throw late(plan, `the service ${notRestarted} in time. ${raiseStartLimit}`, result)
  }

  /** A `check` that waits for the result also times out without work, so that is a failure. */
  #checkTimeout(result: Result): void {
    if (!result.isTimeout || result.error === this.#withoutWork) return
    throw new InconclusiveError(`${result.error}. ${raiseStartLimit}\n${runText(result)}`)
  }

  #sightings(): Sightings {
    const { settings, instances, connections, cluster } = this.#service
    return {
      dependencies: settings.dependencies,
      env: { ...process.env, ...settings.env },
      peers: connections.peers,
      failure: connections.failure,
      detachedPid: connections.detachedPid,
      relayPorts: instances.flatMap(each => each.relayPorts),
      registryPorts: cluster.schemaRegistryUrls.map(url => Number(new URL(url).port)),
      targets: instances.flatMap(each => [...each.targets]),
    }
  }

  /** A connection without a relay may be the cause. */
  #withGaps(what: string): string {
    const gaps = connectionGaps(this.#sightings()).map(({ text }) => `warning: ${text}`)
    return [what, ...gaps].join('\n')
  }

  /** `excluded` names the faults that the options omit. */
  #gaps(excluded: readonly string[]): Gap[] {
    const seen = this.#sightings()
    const targetsOf = (names: readonly string[]): string[] =>
      names.flatMap(parsePlan).map(({ point }) => point.split(' ')[0] ?? '')
    const [faulted, omitted] = [targetsOf(this.#covered), targetsOf(excluded)]
    for (const { variable } of seen.dependencies) {
      if (omitted.includes(variable) && !faulted.includes(variable))
        this.#warnings.push(`${variable} got no fault, because of only or skip`)
    }
    const gaps = [...connectionGaps(seen), ...dependencyGaps(seen, [...faulted, ...omitted])]
    // A gap that the user has accepted does not explain where the result has gone.
    const isExplained = gaps.some(({ subject }) => !this.#service.settings.skip?.includes(subject))
    const isBlind = !isExplained && this.#usual.every(each => each.isAcknowledgement)
    return isBlind ? [...gaps, unseenResult] : gaps
  }

  #setUpGaps(points: readonly string[]): Gap[] {
    return setUpGaps(this.#sightings(), {
      startsAtEnd: this.#startsAtEnd,
      passesWithoutWork: this.#withoutWork === undefined,
      watchedOnly: points.length >= maxEvents ? maxEvents : undefined,
    })
  }

  *#limits(points: readonly string[]): Iterable<string> {
    const { polling, ignored } = this.#service
    for (const key of polling) {
      if (!this.#usual.some(each => each.key === key))
        yield `${key} got no faults, because the idle service sends it`
      else if (/ request( \(EXECUTE\))?$/.test(key))
        yield `${key} got faults only where it has the id, because the idle service sends it`
    }
    for (const [point, { length }] of Map.groupBy(points, each => each))
      if (length > maxNth(point))
        yield `${point} came ${length} times; the first ${maxNth(point)} got faults`
    for (const text of ignored) yield `${text}, even while idle; runs stopped waiting for that`
  }
}
