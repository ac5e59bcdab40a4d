// The service under test: starts its instances, gives them work, and decides when a run is over.

import { randomInt } from 'node:crypto'
import { ConfigError, untilAborted, waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { TestCluster } from '../test-cluster/test-cluster.ts'
import { Instance } from './instance.ts'
import type { Plan } from './plan.ts'
import { outputSection, type Result } from './report.ts'
import { now, pollMs, Run } from './run.ts'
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

export class Service implements AsyncDisposable {
  readonly settings: Settings
  readonly cluster: TestCluster
  readonly work: Work
  readonly signal: AbortSignal
  readonly instances: readonly Instance[]
  readonly polling = new Set<string>()
  readonly checkPoints = new Set<string>()
  /** Work that even the idle service leaves unfinished, so that runs cannot wait for it. */
  readonly ignored = new Set<string>()
  holdMs = 500
  quietMs = 400
  run: Run
  readonly #closed = new AbortController()
  /** Random, because the dependencies keep the data of earlier searches. It fits 32 bits. */
  #lastId = randomInt(100_000_000, 900_000_000)
  /** What a restarted process must reach, because the first one did. */
  #stages: ('connected' | 'joined' | 'fetching' | 'claiming')[] = []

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
      await this.#firstStart(instance)
      this.run.points = []
      await nodeClock.sleep(idleWatchMs, this.signal)
      // One of two members may get no partition.
      const isAlone = this.instances.length === 1
      this.#stages = [...instance.holdings.stages].filter(each => isAlone || each !== 'fetching')
    }
    const { points } = this.run
    for (const [i, point] of points.entries())
      if (points.indexOf(point) < i && !point.startsWith('Kafka ')) this.polling.add(point)
  }

  /** Resolves with how `check` fails for an id without work, with that id removed. */
  async checkWithoutWork(): Promise<string | undefined> {
    const run = this.#nextRun([])
    const error = await this.#call('check')
    for (const point of run.points) if (!point.startsWith('Kafka ')) this.checkPoints.add(point)
    return error?.replaceAll(run.id, '')
  }

  /** Gives the service new work under the faults of `plan`. */
  async attempt(plan: Plan, patienceMs = this.settings.timeoutMs): Promise<Result> {
    const run = this.#nextRun(plan)
    for (let acts = 1; ; acts++) {
      const error = await this.#call('act')
      run.activeMs = now()
      if (error === undefined) break
      if (run.injected === 0 || acts === maxActs)
        return { run, error, left: ['act does not succeed'] }
      run.note(`${error.split('\n', 1)[0]}; it is called again`)
      await this.#settle()
    }
    for (; ; await nodeClock.sleep(recheckMs, this.signal)) {
      const left = await this.#settle()
      const { activeMs } = run
      run.isChecking = true
      const error = await this.#call('check')
      run.isChecking = false
      if (left.length > 0) return { run, error, left }
      // A check during which the service did something proves nothing.
      if (run.activeMs !== activeMs) continue
      if (error === undefined || run.idleMs >= patienceMs) return { run, error, left }
    }
  }

  /** Gives unfinished work to new processes. Resolves with what they leave unfinished too. */
  async restart(): Promise<string[]> {
    this.settings.log('work is unfinished; restarting the service')
    const run = this.#nextRun([])
    await Promise.all(this.instances.map(each => each.kill()))
    const left = await this.#settle()
    const isUp = run.exits.length === 0 && this.instances.every(each => this.#isUp(each))
    if (run.hasGotWork || !isUp) return left
    // A consumer that starts at the end never commits the records before it.
    for (const each of left) this.ignored.add(each)
    return []
  }

  /** Resolves with the text of the failure, if there is one. */
  async #call(name: 'act' | 'check'): Promise<string | undefined> {
    const { [name]: callback, startTimeoutMs, redact } = this.settings
    const calling = (async () => await callback(this.run.id, this.cluster))().then(
      result => (name === 'check' && result === false ? 'it returned false' : undefined),
      error => `${error?.message || error}`,
    )
    const late = (): string => `it did not end within ${startTimeoutMs} ms`
    const text = await waitAtMost(
      untilAborted(calling, this.signal),
      nodeClock,
      startTimeoutMs,
      late,
    )
    if (text === undefined) return undefined
    return `${name} failed: ${redact(text).trim().slice(0, maxErrorLength)}`
  }

  async hasWorkLeft(): Promise<boolean> {
    return (await this.work.left(this.ignored)).length > 0
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort()
    await Promise.all(this.instances.map(each => each[Symbol.asyncDispose]()))
  }

  #nextRun(plan: Plan): Run {
    this.#lastId += 1
    this.run = new Run(`${this.#lastId}`, plan, this)
    return this.run
  }

  #isUp({ holdings, hasPrintedReady }: Instance): boolean {
    if (this.settings.ready && !hasPrintedReady) return false
    return this.#stages.every(each => holdings.stages.has(each))
  }

  async #firstStart(instance: Instance): Promise<void> {
    const { ready, startTimeoutMs } = this.settings
    const fail = (why: string): never => {
      throw new ConfigError([`${instance.name} ${why}`, ...outputSection(this.run)].join('\n'))
    }
    const endMs = now() + startTimeoutMs
    for (let unconnectedMs = now(); now() < endMs; await nodeClock.sleep(pollMs, this.signal)) {
      if (this.run.exits.length > 0) fail(`did not start: its command ${this.run.exits[0]}`)
      const { stages } = instance.holdings
      if (!instance.targets.has('Kafka')) unconnectedMs = now()
      const isKnown = Boolean(ready) || instance !== this.instances[0]
      const takesWork = stages.has('fetching') || stages.has('claiming')
      if ((isKnown || takesWork || now() - unconnectedMs > startGraceMs) && this.#isUp(instance))
        return
    }
    if (ready && !instance.hasPrintedReady)
      fail(`did not print ${ready} within ${startTimeoutMs} ms`)
    if (instance.targets.has('Kafka')) fail(`did not ask for work within ${startTimeoutMs} ms`)
    fail(
      `did not connect to the brokers within ${startTimeoutMs} ms. It must use the addresses in ` +
        'KAFKA_BROKERS, without TLS or SASL. If it connects only on demand, set ready or --ready',
    )
  }

  /** Waits until the service is idle, or its time is up. Resolves with what is left. */
  async #settle(): Promise<string[]> {
    const { run, settings } = this
    for (let upMs = now(); ; await nodeClock.sleep(pollMs, this.signal)) {
      if (run.exits.length >= maxExits) return ['the service keeps exiting']
      const down = this.instances.find(each => !this.#isUp(each))
      if (down === undefined) upMs = now()
      else if (now() - upMs > settings.startTimeoutMs) return [`${down.name} did not start again`]
      if (down !== undefined || run.injecting > 0) run.activeMs = now()
      if (run.idleMs < Math.max(this.quietMs, run.injected > 0 ? retryMs : 0)) continue
      const { activeMs } = run
      const open = [...run.open].map(({ point }) => `${point} has no response`)
      const left = [...open, ...(await this.work.left(this.ignored))].filter(
        each => !this.ignored.has(each),
      )
      if (run.activeMs !== activeMs) continue
      if (left.length === 0 || run.idleMs >= settings.timeoutMs) return left
    }
  }
}
