// The state machine's driver for the process: signals, the application's steps, and the exit.

import { channel } from 'node:diagnostics_channel'
import type { Variables } from '@klamm/node/settings/broker-environment'
import type { OpenClients } from '../../clients/open-clients.ts'
import { skipStopAtExit } from '../../launch/exit-stop.ts'
import type { Step } from '../core/events.ts'
import { dataExitCode } from '../core/lifecycle.ts'
import type { LifecycleRunner } from '../lifecycle-runner.ts'
import { type CloseOnSignalOptions, checkCloseOptions, planOf } from './close-options.ts'
import { HttpServers, runStep } from './http-servers.ts'

/** The part of `process` that is used here. */
export interface ProcessTarget extends NodeJS.EventEmitter {
  readonly env: Variables
  exitCode: number | string | null | undefined
  exit(code?: number): void
}

/** A process with several brokers exits when the last one has closed. */
const shutdownsOf = new WeakMap<ProcessTarget, Set<object>>()

export class ProcessDriver implements Disposable {
  readonly #target: ProcessTarget
  readonly #runner: LifecycleRunner
  readonly #clients: OpenClients
  /** Whether a signal shuts the process down without a call of `closeOnSignal`. */
  #handlesSignals: boolean
  /** Undefined until `closeOnSignal` is called. */
  #options: CloseOnSignalOptions | undefined
  #servers: HttpServers | undefined
  #listeners: Disposable | undefined

  constructor(
    target: ProcessTarget,
    runner: LifecycleRunner,
    clients: OpenClients,
    handlesSignals: boolean,
  ) {
    this.#target = target
    this.#runner = runner
    this.#clients = clients
    this.#handlesSignals = handlesSignals
    const shutdowns = shutdownsOf.getOrInsert(target, new Set())
    runner.handle({
      announceExit: () => {
        shutdowns.add(this)
        clients.isExiting = true
        target.once('exit', () => runner.send({ kind: 'exit' }))
        if (this.#servers) this.#servers.isExiting = true
        // Ends the event streams of every queue in the process, for which a server would wait.
        channel('klamm:exiting').publish({})
      },
      run: ({ step, timeoutMs }) =>
        this.#run(step, timeoutMs).then(
          () => runner.send({ kind: 'stepEnded', step }),
          (error: unknown) => runner.send({ kind: 'stepEnded', step, failure: { error } }),
        ),
      cutConnections: () =>
        runner.send({ kind: 'connectionsCut', requests: 0, streams: 0, ...this.#servers?.cut() }),
      exitCode: ({ code, replaces }) => {
        if (replaces === 'unset') target.exitCode ??= code
        // Another broker of the process may have left data behind.
        else if (replaces === 'success' || target.exitCode === dataExitCode)
          target.exitCode ||= code
        else target.exitCode = code
      },
      exit: () => {
        shutdowns.delete(this)
        this.#servers?.[Symbol.dispose]()
        // In a later turn, so that the callers of `close` continue first.
        if (shutdowns.size === 0) runner.clock.setTimer(0, () => target.exit())
      },
      exitNow: ({ code }) => {
        this.#servers?.[Symbol.dispose]()
        skipStopAtExit()
        target.exit(code)
      },
    })
    this.#apply()
  }

  configure(handlesSignals: boolean): void {
    const { isExiting, broker } = this.#runner.machine
    if (isExiting || broker !== 'open') return
    this.#handlesSignals = handlesSignals
    this.#apply()
  }

  /** Throws ConfigError. */
  closeOnSignal(options: CloseOnSignalOptions): void {
    checkCloseOptions(options)
    const message = 'closeOnSignal was called again, and replaces the steps of the earlier call'
    if (this.#options !== undefined) this.#runner.log.info(message)
    this.#options = options
    this.#apply()
  }

  /** Removes the listeners, unless the process is exiting, which a signal would then cut short. */
  [Symbol.dispose](): void {
    if (this.#runner.machine.isExiting) return
    this.#listeners?.[Symbol.dispose]()
    this.#servers?.[Symbol.dispose]()
  }

  get #steps(): CloseOnSignalOptions {
    return this.#options ?? (this.#handlesSignals ? { server: 'all' } : {})
  }

  #apply(): void {
    const { send, clock, facts } = this.#runner
    const expectsSignal = this.#options !== undefined
    if (this.#steps.server ?? this.#steps.before)
      this.#servers ??= new HttpServers(clock, !facts.isDevelopment)
    this.#servers?.watch(this.#steps.server)
    // The earlier listeners go last: without any, a signal would kill the process.
    using _earlier = this.#listeners
    this.#listeners = expectsSignal || this.#handlesSignals ? this.#listen() : undefined
    const plan = planOf(this.#steps, this.#target.env)
    send({ kind: 'plan', plan: { ...plan, expectsSignal } })
  }

  #listen(): Disposable {
    const { send } = this.#runner
    const target = this.#target
    const listeners = new DisposableStack()
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      const listener = (): void => send({ kind: 'signal', signal })
      target.on(signal, listener)
      listeners.defer(() => target.off(signal, listener))
    }
    return listeners
  }

  async #run(step: Step, timeoutMs: number | undefined): Promise<void> {
    if (step === 'jobs') return await this.#clients.closeHandlers(timeoutMs)
    if (step === 'relays') return await this.#clients.closeConsumers(timeoutMs)
    if (step !== 'requests') return await runStep(this.#steps[step], this.#runner.clock)
    // A framework that listens to the signal too expects to be the first to close its server.
    await undefined
    const mayEndWebSockets = (): boolean => this.#runner.machine.awaitsOnlyRequests
    await this.#servers?.close(this.#steps.server, mayEndWebSockets)
  }
}
