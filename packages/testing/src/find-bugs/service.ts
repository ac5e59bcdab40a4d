// The service under test: starts its instances, gives them work, and decides when a run is over.

import { randomInt } from 'node:crypto'
import { ConfigError, untilAborted, waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { InconclusiveError } from '../inconclusive-error.ts'
import type { TestCluster } from '../test-cluster/test-cluster.ts'
import { Connections } from './connections.ts'
import type { Stage } from './holdings.ts'
import { Instance } from './instance.ts'
import { isNumbered, type Plan } from './plan.ts'
import { pollsIn, timerPauseMs, toDependencies } from './polls.ts'
import { outputSection, type Result } from './report.ts'
import { leastHoldMs, now, pollMs, Run } from './run.ts'
import type { Settings } from './settings.ts'
import type { Work } from './work.ts'

/** A service that has connected, but takes no records or jobs, counts as started after this. */
const startGraceMs = 5_000
const idleWatchMs = 1_500
/** Most clients retry within this time, so it is the least silence after a fault. */
const retryMs = 1_000
const recheckMs = 500
const maxExits = 5
const maxActs = 5
const maxErrorLength = 4_000
/** Slower polls are not learned, and no run waits longer for a timer. */
export const maxPauseMs = 6_000
/** Some connections last for one query, so they are sampled often for a time after each event. */
const sampleMs = { busy: 1, idle: 50, busyFor: 100 }
/** A timer of this process that is later than this shows that the machine has stalled. */
const stallMs = 250

export const raiseStartLimit = 'If it needs longer, raise startTimeoutMs or --start-timeout-ms'
export const notRestarted = 'did not start again'
/** How much longer a restart is watched once it is overdue. */
const overdue = { limits: 3, leastMs: 60_000 }

type Ending = Pick<Result, 'error' | 'isTimeout'>

export class Service implements AsyncDisposable {
  readonly settings: Settings
  readonly cluster: TestCluster
  readonly work: Work
  readonly signal: AbortSignal
  readonly instances: readonly Instance[]
  readonly polling = new Set<string>()
  readonly busyPoints = new Set<string>()
  readonly checkPoints = new Set<string>()
  /** Work that even the idle service leaves unfinished, so that runs cannot wait for it. */
  readonly ignored = new Set<string>()
  readonly startKeys = new Set<string>()
  readonly connections = new Connections()
  /** How long the first start took, and the longest interval of a poll. */
  startMs = 0
  pollIntervalMs = 0
  /** Requests that the idle service has sent once. */
  suspects: string[] = []
  holdMs: number = leastHoldMs
  quietMs = 400
  run: Run
  readonly #closed = new AbortController()
  /** Random, because the dependencies keep the data of earlier searches. It fits 32 bits. */
  #lastId = randomInt(100_000_000, 900_000_000)
  /** What a restarted process must reach, because the first one did. */
  #stages: Stage[] = []
  /** Those that the first one reached only after it had counted as started. */
  #lateStages: Stage[] = []
  #isLearning = true
  #watching: Promise<void> | undefined

  constructor(settings: Settings, cluster: TestCluster, work: Work) {
    this.settings = settings
    this.cluster = cluster
    this.work = work
    this.signal = AbortSignal.any([this.#closed.signal, settings.signal ?? []].flat())
    this.instances = Array.from({ length: settings.instances }, (_, i) => new Instance(i + 1, this))
    this.run = this.#nextRun([])
  }

  /** One after the other, since two first starts may race to create tables. */
  async start(): Promise<void> {
    for (const instance of this.instances) {
      await instance.start()
      this.#watching ??= this.#watch()
      await this.#firstStart(instance)
      for (const { key } of this.run.sent.splice(0)) this.startKeys.add(key)
      await nodeClock.sleep(idleWatchMs, this.signal)
      // One of two members may get no partition.
      const isAlone = this.instances.length === 1
      this.#stages = [...instance.holdings.stages].filter(each => isAlone || each !== 'fetching')
    }
    const idle = this.run.sent
    for (const { key } of idle) this.startKeys.add(key)
    for (const [point, { length }] of Map.groupBy(toDependencies(idle), each => each.point))
      if (length > 1) this.busyPoints.add(point)
    this.#learnPolls(pollsIn(idle))
    this.suspects = toDependencies(idle).map(({ key }) => key)
  }

  /** Watches the idle service until each suspect has come twice, or has stayed away. */
  async confirmPolls(suspects: readonly string[]): Promise<void> {
    const withId = this.run.sent.filter(({ hasId }) => hasId).map(({ key }) => key)
    const { sent } = this.#nextRun([])
    const startMs = now()
    const isOpen = (key: string): boolean => {
      const own = sent.filter(each => each.key === key)
      return own.length < 2 && now() - (own[0]?.atMs ?? startMs) < maxPauseMs
    }
    while (suspects.some(isOpen)) await nodeClock.sleep(pollMs, this.signal)
    // A poll may have several requests.
    await nodeClock.sleep(timerPauseMs, this.signal)
    // Over TLS, nothing tells the work from a poll.
    this.#learnPolls(pollsIn(sent.filter(({ key }) => !isNumbered(key) || withId.includes(key))))
  }

  /** Called after the runs without faults. */
  endLearning(): void {
    this.#isLearning = false
    if (!this.run.hasGotWork) return
    this.#lateStages = (['joined', 'claiming'] as const)
      .filter(stage => this.instances.every(each => each.holdings.stages.has(stage)))
      .filter(stage => !this.#stages.includes(stage))
  }

  /** Whether `check` passes by now for the id of an earlier run. */
  async passes(id: string): Promise<boolean> {
    return (await this.#call('check', id)).error === undefined
  }

  isStarting(name: string): boolean {
    return this.instances.some(each => each.name === name && !this.#isUp(each))
  }

  async comesUp(): Promise<boolean> {
    const endMs = now() + Math.max(overdue.leastMs, overdue.limits * this.#restartLimitMs)
    while (!this.#areUp && now() < endMs) await this.#pause(pollMs)
    return this.#areUp
  }

  /** Resolves with how `check` fails for an id without work, with that id removed. */
  async checkWithoutWork(): Promise<string | undefined> {
    const run = this.#nextRun([])
    const { error } = await this.#call('check')
    for (const { key } of toDependencies(run.sent)) this.checkPoints.add(key)
    return error?.replaceAll(run.id, '')
  }

  /**
   * Gives the service new work under the faults of `plan`. The run fails if the service is silent
   * for `workMs` with work left, or for `resultMs` with none left while `check` fails. Before a
   * fault, that is at least `timeoutMs`: a service that commits early may only be slow to begin.
   */
  async attempt(plan: Plan, workMs: number, resultMs: number): Promise<Result> {
    const run = this.#nextRun(plan)
    for (let acts = 1, down: string[] = []; ; acts++) {
      const { error, isTimeout } = await this.#call('act')
      run.activeMs = now()
      if (error === undefined) break
      if (run.injected === 0 || acts === maxActs)
        return { run, error, isTimeout, left: [...down, 'act does not succeed'] }
      run.note(`${error.split('\n', 1)[0]}; it is called again`)
      down = (await this.#settle()).filter(each => each.endsWith(notRestarted))
    }
    for (; ; await this.#pause(recheckMs)) {
      const left = await this.#settle(workMs)
      const { activeMs } = run
      run.isChecking = true
      const { error, isTimeout } = await this.#call('check')
      run.isChecking = false
      if (left.length > 0) return { run, error, isTimeout, left }
      // A check during which the service did something proves nothing.
      if (run.activeMs !== activeMs) continue
      const limitMs = Math.max(resultMs, run.injected > 0 ? 0 : this.settings.timeoutMs)
      if (error === undefined || run.idleMs >= limitMs) return { run, error, isTimeout, left }
    }
  }

  /** Gives unfinished work to new processes. Resolves with what they leave unfinished too. */
  async restart(): Promise<string[]> {
    this.settings.log('work is unfinished; restarting the service')
    const run = this.#nextRun([])
    await Promise.all(this.instances.map(each => each.kill()))
    const left = await this.#settle()
    if (run.hasGotWork || run.exits.length > 0 || !this.#areUp) return left
    // A consumer that starts at the end never commits the records before it.
    for (const each of left) this.ignored.add(each)
    return []
  }

  async #call(name: 'act' | 'check', id: string = this.run.id): Promise<Ending> {
    const { [name]: callback, startTimeoutMs, redact } = this.settings
    const calling = (async () => await callback(id, this.cluster))().then(
      result => (name === 'check' && result === false ? 'it returned false' : undefined),
      error => `${error?.message || error}`,
    )
    const late = { text: `it did not end within ${startTimeoutMs} ms`, isTimeout: true }
    const ending = untilAborted(calling, this.signal).then(text => ({ text, isTimeout: false }))
    const { text, isTimeout } = await waitAtMost(ending, nodeClock, startTimeoutMs, () => late)
    if (text === undefined) return { error: undefined, isTimeout }
    return { error: `${name} failed: ${redact(text).trim().slice(0, maxErrorLength)}`, isTimeout }
  }

  async hasWorkLeft(): Promise<boolean> {
    return (await this.work.left(this.ignored)).length > 0
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort()
    await Promise.all(this.instances.map(each => each[Symbol.asyncDispose]()))
    await this.#watching
  }

  #learnPolls(polls: ReadonlyMap<string, number>): void {
    for (const key of polls.keys()) this.polling.add(key)
    this.pollIntervalMs = Math.min(maxPauseMs, Math.max(this.pollIntervalMs, ...polls.values()))
  }

  /** Notes the connections, and when the first instance has made its last step towards work. */
  async #watch(): Promise<void> {
    const [startedMs, [first]] = [now(), this.instances]
    // lsof costs too much for a whole search.
    const isOn = (): boolean =>
      !this.signal.aborted && (this.#isLearning || process.platform === 'linux')
    for (let steps = 0; isOn();) {
      await this.connections.sample(this.instances.flatMap(({ pid }) => pid ?? []))
      const stages = [...(first?.holdings.stages ?? [])].filter(each => each !== 'connected')
      const reached = stages.length + Number(first?.hasPrintedReady)
      if (reached > steps && this.#isLearning) [steps, this.startMs] = [reached, now() - startedMs]
      const isBusy = this.run.injecting === 0 && this.#areUp && this.run.idleMs < sampleMs.busyFor
      await nodeClock.sleep(isBusy ? sampleMs.busy : sampleMs.idle)
    }
  }

  /** The time in which the machine has stalled does not count as the service's silence. */
  async #pause(ms: number): Promise<void> {
    const endMs = now() + ms
    await nodeClock.sleep(ms, this.signal)
    const lateMs = now() - endMs
    if (lateMs > stallMs) this.run.activeMs = Math.min(now(), this.run.activeMs + lateMs)
  }

  #nextRun(plan: Plan): Run {
    this.#lastId += 1
    this.run = new Run(`${this.#lastId}`, plan, this)
    return this.run
  }

  get #restartLimitMs(): number {
    const { startTimeoutMs, given } = this.settings
    return given.startTimeoutMs ?? Math.max(startTimeoutMs, 3 * this.startMs)
  }

  get #areUp(): boolean {
    return this.instances.every(each => this.#isUp(each))
  }

  #isUp({ holdings, hasPrintedReady }: Instance): boolean {
    if (this.settings.ready && !hasPrintedReady) return false
    return [...this.#stages, ...this.#lateStages].every(each => holdings.stages.has(each))
  }

  async #firstStart(instance: Instance): Promise<void> {
    const { ready, startTimeoutMs } = this.settings
    const told = (why: string): string =>
      [`${instance.name} ${why}`, ...outputSection(this.run)].join('\n')
    const fail = (what: string, advice = ''): never => {
      throw new InconclusiveError(
        told(`did not ${what} within ${startTimeoutMs} ms. ${advice}${raiseStartLimit}`),
      )
    }
    const endMs = now() + startTimeoutMs
    for (let unconnectedMs = now(); now() < endMs; await nodeClock.sleep(pollMs, this.signal)) {
      if (this.run.exits.length > 0)
        throw new ConfigError(told(`did not start: its command ${this.run.exits[0]}`))
      const { stages } = instance.holdings
      if (!instance.targets.has('Kafka')) unconnectedMs = now()
      const isKnown = Boolean(ready) || instance !== this.instances[0]
      const takesWork = stages.has('fetching') || stages.has('claiming')
      if ((isKnown || takesWork || now() - unconnectedMs > startGraceMs) && this.#isUp(instance))
        return
    }
    if (ready && !instance.hasPrintedReady) fail(`print ${ready}`)
    if (instance.targets.has('Kafka')) fail('ask for work')
    fail(
      'connect to the brokers',
      'It must use the addresses in KAFKA_BROKERS or KAFKA_BROKER, without TLS or SASL. For a fixed ' +
        'port, set relayPorts or --relay-port Kafka=9092. If it connects only on demand, set ready or --ready. ',
    )
  }

  /** The service may join a group only on demand, which a right result shows. */
  async #startsOnDemand(): Promise<boolean> {
    const hadLateStages = this.#lateStages.splice(0).length > 0
    return hadLateStages && this.#areUp && (await this.passes(this.run.id))
  }

  /** Waits until the service is idle, or its time is up. Resolves with what is left. */
  async #settle(workMs: number = this.settings.timeoutMs): Promise<string[]> {
    const { run } = this
    for (let upMs = now(); ; await this.#pause(pollMs)) {
      if (run.exits.length >= maxExits) return ['the service keeps exiting']
      const down = this.instances.find(each => !this.#isUp(each))
      if (down === undefined) upMs = now()
      else if (now() - upMs > this.#restartLimitMs && !(await this.#startsOnDemand()))
        return [`${down.name} ${notRestarted}`]
      if (down !== undefined || run.injecting > 0) run.activeMs = now()
      if (run.idleMs < Math.max(this.quietMs, run.injected > 0 ? retryMs : 0)) continue
      const { activeMs } = run
      const open = [...run.open].map(({ point }) => `${point} has no response`)
      const left = [...open, ...(await this.work.left(this.ignored))].filter(
        each => !this.ignored.has(each),
      )
      if (run.activeMs !== activeMs) continue
      if (left.length === 0 || run.idleMs >= workMs) return left
    }
  }
}
