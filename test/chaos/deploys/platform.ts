// What a platform does to a service: it starts instances, waits for their readiness, and stops them
// with SIGTERM and then SIGKILL. It knows nothing else about them.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, cpSync, mkdirSync, openSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fork } from '@klamm/base/fixture'
import { eventually } from '../../integration/eventually.ts'
import { inAnHour } from '../../integration/first-deploy.ts'
import { bundledCommand } from '../../integration/package/bundled.ts'
import type { Orders, Report, Request } from './instance.ts'
import type { Death } from './killing-job.ts'
import { readLedger } from './ledger.ts'

/** How many instances one scenario may create. Each has a port. */
export const maxInstances = 12

const killAfterMs = 30_000

/** How long readiness, the filling of the backlog or its draining may take, in ms. */
const limitMs = 20 * 60_000

/** Jobs count as lost if none has run for this many ms. A claim of a stopped worker lasts 30 s. */
const stalledMs = 120_000

export interface PlatformOptions {
  /** An empty directory for the disks, the logs and the ledger. */
  readonly directory: string
  readonly firstPort: number
  readonly storedBytes: number
}

export interface Instance {
  readonly index: number
  readonly dataDirectory: string
}

interface Process {
  readonly child: ChildProcess
  /** Why it is not ready, by its latest report. */
  problems: readonly string[]
  ofCluster?: readonly string[]
  hasFilled: boolean
}

export class Platform implements AsyncDisposable {
  /** The variables of each instance that starts from now on. Undefined removes a default. */
  env: Record<string, string | undefined> = {}
  readonly #options: PlatformOptions
  readonly #running = new Map<Instance, Process>()
  readonly #children = new Set<ChildProcess>()
  readonly #failures: string[] = []
  /** The jobs that were added too shortly before the loss of all disks. */
  #unsaved: ReadonlySet<unknown> = new Set()
  #orders: Orders | undefined
  #created = 0
  /** Set until a job that kills its instances is a dead letter. */
  #onKilled: ((instance: Instance) => void) | undefined
  #starts = 0

  constructor(options: PlatformOptions) {
    this.#options = options
    mkdirSync(this.#ledger)
  }

  /** For files that outlast the instances, such as a backup. */
  get directory(): string {
    return this.#options.directory
  }

  /** Starts a new service with `count` instances, and fills its backlog. */
  async found(count: number): Promise<Instance[]> {
    const usual = { KLAMM_BROKER_EXPECT: `${count}`, ...this.env }
    this.env = { ...usual, KLAMM_BROKER_BOOTSTRAP: inAnHour() }
    const instances = await this.add(count)
    this.env = usual
    const filler = this.#request({ kind: 'fill', bytes: this.#options.storedBytes })
    await this.#timed('backlog filled', () => (filler.hasFilled ? undefined : 'filling'))
    return instances
  }

  /** Starts instances with empty disks, all together, and waits until they are ready. */
  async add(count: number): Promise<Instance[]> {
    const instances = Array.from({ length: count }, () => this.newInstance())
    await this.start(instances)
    return instances
  }

  newInstance(): Instance {
    const index = this.#created++
    return { index, dataDirectory: join(this.directory, `data-${index}`) }
  }

  /** Runs `short-lived.ts` with the service's variables and `env`. It must exit with `exitCode`. */
  async runToExit(instance: Instance, env: Platform['env'], exitCode: number): Promise<void> {
    const usual = this.env
    this.env = { ...usual, ...env }
    this.#spawn(instance, './short-lived.ts')
    this.env = usual
    const child = this.#running.get(instance)?.child as ChildProcess
    this.#running.delete(instance)
    await this.#timed(`${namesOf([instance])} exited`, () =>
      this.#children.has(child) ? 'it is running' : undefined,
    )
    if (child.exitCode !== exitCode)
      throw new Error(`${namesOf([instance])} exited with ${child.exitCode ?? child.signalCode}`)
  }

  /** How many adds were acknowledged and rejected so far. */
  get adds(): { readonly added: number; readonly failed: number } {
    const { added, failed } = readLedger(this.#ledger)
    return { added: added.size, failed: failed.size }
  }

  /** Starts instances on the disks that they have, and waits until they are ready. */
  async start(instances: readonly Instance[]): Promise<void> {
    for (const each of instances) this.#spawn(each)
    await this.whenReady(instances)
  }

  async whenReady(instances: readonly Instance[]): Promise<void> {
    await this.#timed(`${namesOf(instances)} ready`, () =>
      instances.flatMap(each => this.#running.get(each)?.problems ?? 'it has stopped').at(0),
    )
  }

  /** Waits until one of the instances has `text` in its health. */
  async whenReporting(instances: readonly Instance[], text: string): Promise<void> {
    await this.#timed(`${namesOf(instances)} report "${text}"`, () => {
      const running = instances.flatMap(each => this.#running.get(each) ?? [])
      const reasons = running.flatMap(each => [...each.problems, ...(each.ofCluster ?? [])]).join()
      return reasons.includes(text) ? undefined : reasons
    })
  }

  /** Like a volume snapshot: the instance stands still while its directory is copied. */
  snapshot(instance: Instance, { dataDirectory }: Instance): void {
    const child = this.#running.get(instance)?.child
    child?.kill('SIGSTOP')
    try {
      const filter = (path: string): boolean =>
        statSync(path, { throwIfNoEntry: false })?.isSocket() === false
      cpSync(instance.dataDirectory, dataDirectory, { recursive: true, filter })
    } finally {
      child?.kill('SIGCONT')
    }
  }

  /** Starts an instance that need not become ready. */
  launch(instance: Instance): void {
    this.#spawn(instance)
  }

  /** Stops instances together. Each must exit in time, and with `exitCode`. */
  async stop(instances: readonly Instance[], exitCode = 0): Promise<void> {
    const startMs = performance.now()
    await Promise.all(instances.map(each => this.#terminate(each, exitCode)))
    report(`${namesOf(instances)} stopped`, startMs)
    this.#throwFailures()
  }

  /** Stops instances together, and deletes their disks. */
  async remove(instances: readonly Instance[]): Promise<void> {
    await this.stop(instances)
    for (const { dataDirectory } of instances) rmSync(dataDirectory, { recursive: true })
  }

  /** Kills the instances and deletes their disks. Jobs from before `save` must survive that. */
  async lose(instances: readonly Instance[], save: () => Promise<unknown>): Promise<void> {
    const saved = readLedger(this.#ledger).added
    await save()
    const children = instances.flatMap(each => this.#running.get(each)?.child ?? [])
    for (const each of instances) this.#running.delete(each)
    await Promise.all(children.filter(it => it.kill('SIGKILL')).map(it => once(it, 'exit')))
    for (const { dataDirectory } of instances) rmSync(dataDirectory, { recursive: true })
    this.#unsaved = new Set([...readLedger(this.#ledger).added].filter(job => !saved.has(job)))
  }

  /** Adds the job, and replaces each instance that it kills after `delay`, until it is dead. */
  async runKillingJob(death: Death, delay: () => Promise<void>): Promise<void> {
    const replacements: Promise<void>[] = []
    this.#onKilled = instance => {
      this.#running.delete(instance)
      rmSync(instance.dataDirectory, { recursive: true })
      if (this.#running.size < 2) this.#failures.push('the job has killed two instances at a time')
      // A failure to start shows in the wait for readiness below.
      const replace = () => this.add(this.#children.size > 0 ? 1 : 0)
      replacements.push(
        delay()
          .then(replace)
          .then(
            () => {},
            () => {},
          ),
      )
    }
    this.#request({ kind: 'kill', death })
    await this.#timed('the job is a dead letter', () => this.#onKilled && 'it is not')
    await Promise.all(replacements)
    await this.whenReady([...this.#running.keys()])
    process.stdout.write(`  it has killed ${replacements.length} instances\n`)
  }

  /** Waits until jobs are too new for all workers, and 20 others have completed since. */
  async whenWorkingBehindNewerJobs(): Promise<void> {
    let first: Orders | undefined
    await this.#timed('jobs run behind newer ones', () => {
      const orders = this.#orders
      if (!orders?.tooNew) return 'no job is too new'
      first ??= orders
      return orders.completed < first.completed + 20 ? 'no job completes' : undefined
    })
    process.stdout.write(`  ${first?.tooNew} jobs wait for a newer build\n`)
  }

  /** Waits until the service takes new jobs, and every acknowledged job has run. */
  async checkJobs(): Promise<string> {
    const expected = [...readLedger(this.#ledger).added].filter(job => !this.#unsaved.has(job))
    this.#request({ kind: 'drain' })
    let progress = { missing: Number.POSITIVE_INFINITY, atMs: 0 }
    await this.#timed('all jobs run', () => {
      const { added, ran } = readLedger(this.#ledger)
      const missing = expected.filter(job => !ran.has(job))
      if (missing.length < progress.missing)
        progress = { missing: missing.length, atMs: performance.now() }
      const problem = `${missing.length} of ${expected.length} acknowledged jobs have not run, such as ${missing[0]}`
      if (performance.now() - progress.atMs > stalledMs)
        this.#failures.push(missing.length > 0 ? problem : 'no job is added')
      if (missing.length > 0) return problem
      return added.size > expected.length ? undefined : 'no job is added'
    })
    const { failed } = readLedger(this.#ledger)
    return `${expected.length} acknowledged jobs, none lost; ${failed.size} adds were rejected`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const left = [...this.#children].filter(child => child.kill('SIGKILL'))
    await Promise.all(left.map(child => once(child, 'exit')))
  }

  get #ledger(): string {
    return join(this.directory, 'ledger')
  }

  #spawn(instance: Instance, file = './instance.ts'): void {
    const { index, dataDirectory } = instance
    const addressOf = (i: number) => `127.0.0.1:${this.#options.firstPort + i}`
    const env = {
      KLAMM_BROKER_MEMORY: '512MiB',
      ...process.env,
      KLAMM_BROKER_JOIN: Array.from({ length: maxInstances }, (_, i) => addressOf(i)).join(),
      KLAMM_BROKER_DATA_DIRECTORY: dataDirectory,
      KLAMM_BROKER_PEERS_LISTEN: addressOf(index),
      KLAMM_BROKER_PEERS_SECRET: 'the secret of the instances in this test',
      ...this.env,
    }
    const name = `${index}.${this.#starts++}`
    const log = openSync(join(this.directory, `${index}.log`), 'a')
    const args = [bundledCommand, name, join(this.#ledger, name)]
    const program = new URL(file, import.meta.url)
    const child = fork(program, args, { env, stdio: ['ignore', log, log, 'ipc'] })
    closeSync(log)
    const started: Process = { child, problems: [`instance ${index} starts`], hasFilled: false }
    this.#running.set(instance, started)
    this.#children.add(child)
    child.on('exit', (code, signal) => {
      this.#children.delete(child)
      if (this.#onKilled !== undefined) this.#onKilled(instance)
      else if (this.#running.get(instance) === started)
        this.#failures.push(`instance ${index} exited by itself with ${code ?? signal}`)
    })
    child.on('message', (message: Report) => {
      if (message.kind === 'health') started.ofCluster = message.ofCluster
      if (message.kind === 'filled') started.hasFilled = true
      else if (message.kind === 'killerDead') this.#onKilled = undefined
      else if (message.kind === 'orders') {
        this.#orders = message.orders
        if (message.orders.dead > 0) this.#failures[0] ??= 'a job has become a dead letter'
      } else started.problems = message.problems.map(each => `instance ${index}: ${each}`)
    })
  }

  async #terminate(instance: Instance, exitCode: number): Promise<void> {
    const child = this.#running.get(instance)?.child
    this.#running.delete(instance)
    if (child === undefined || !child.kill('SIGTERM')) return
    const timer = setTimeout(() => child.kill('SIGKILL'), killAfterMs)
    const [code, signal] = await once(child, 'exit')
    clearTimeout(timer)
    if (code !== exitCode)
      this.#failures.push(`instance ${instance.index} stopped with ${code ?? signal}`)
  }

  /** Sends the request to the newest instance. */
  #request(request: Request): Process {
    const newest = [...this.#running.values()].at(-1)
    if (newest === undefined) throw new Error('no instance is running')
    newest.child.send(request)
    return newest
  }

  /** Waits until `problem` returns undefined. */
  async #timed(what: string, problem: () => string | undefined): Promise<void> {
    const startMs = performance.now()
    const attempt = async () => {
      this.#throwFailures()
      return problem() === undefined || undefined
    }
    await eventually(attempt, () => `${what}: ${problem()}`, limitMs)
    report(what, startMs)
  }

  #throwFailures(): void {
    if (this.#failures.length > 0) throw new Error(this.#failures.join('\n'))
  }
}

function namesOf(instances: readonly Instance[]): string {
  return `instance ${instances.map(({ index }) => index).join(', ')}`
}

export function report(what: string, startMs: number): void {
  process.stdout.write(`  ${what}: ${((performance.now() - startMs) / 1_000).toFixed(1)} s\n`)
}
