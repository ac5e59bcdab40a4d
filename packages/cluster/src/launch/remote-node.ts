// The parent's handle to a node that runs in its own thread or process.

import { type Clock, ConfigError, waitAtMost } from '@klamm/base/env'
import type { BackupClosed, BackupCloseStep, LeftBehind } from '@klamm/broker'
import type { BackupOptions } from '@klamm/node/config/backup-option'
import { brokerName } from '@klamm/node/metrics/health'
import type { NodeReport } from '@klamm/node/metrics/node-report'
import { leadershipTransferTimeoutMs } from '@klamm/node/run/node-options'
import type { NodeFaultList } from '../faults/fault.ts'
import { credentialsReply } from './backup-credentials.ts'
import type { FromNode, ToNode } from './control-messages.ts'
import type { NodeEvents, NodeHandle, StopKind } from './launcher.ts'

/** The thread or process that a node runs in. */
export interface NodeHost {
  /** Sets the event handlers. `onExit` is called exactly once, after all other events. */
  handle(handlers: {
    readonly onMessage: (message: FromNode) => void
    readonly onExit: (reason: Error) => void
  }): void
  send(message: ToNode): void
  /** Ends the thread or process after a graceful stop. Resolves when it has exited. */
  end(): Promise<void>
  /** Terminates the thread or process immediately. Resolves when it has exited. */
  kill(): Promise<void>
  /** Suspends the thread or process until `resume`, like a paused machine. */
  pause(): void
  resume(): void
}

/**
 * How long a graceful shutdown may take, in ms, in addition to the time allowed for leadership
 * transfer. When this time is up the node is killed, so that a hung disk cannot block the exit.
 * Killing is safe, because acknowledged records survive a kill.
 */
export const flushLimitMs = 20_000

/** How long a stop waits for a node that does not acknowledge its announcement, in ms. */
const announceLimitMs = 5_000

export class RemoteNode implements NodeHandle {
  readonly brokerId: number
  readonly started: Promise<void>
  readonly #host: NodeHost
  readonly #clock: Clock
  readonly #ready = Promise.withResolvers<void>()
  readonly #stopped = Promise.withResolvers<void>()
  readonly #stopAnnounced = Promise.withResolvers<void>()
  #left: LeftBehind | undefined
  #ports: readonly number[] = []
  /** The pending report request, shared by concurrent callers. */
  #report: PromiseWithResolvers<NodeReport> | undefined
  /** The `setFaults` calls that await an acknowledgement, in order. */
  readonly #pendingFaultAcks: (() => void)[] = []
  #backupClosed: PromiseWithResolvers<BackupClosed | undefined> | undefined
  /** Set once the exit is expected, so that it is not reported as a failure. */
  #isExitExpected = false
  #hasExited = false

  constructor(
    brokerId: number,
    body: NodeHost,
    events: NodeEvents,
    clock: Clock,
    backup?: BackupOptions,
  ) {
    this.brokerId = brokerId
    this.#host = body
    this.#clock = clock
    const { promise: started, resolve, reject } = Promise.withResolvers<void>()
    this.started = started
    this.#ready.promise.catch(() => undefined)
    const failed = (error: Error): void => {
      reject(error)
      this.#ready.reject(error)
      if (this.#isExitExpected) return
      this.#isExitExpected = true
      // Kill the failed node first, so that its port and directory are free for a restart.
      void this.#host.kill().then(() => events.onFailure(brokerId, error))
    }
    const onMessage = (message: FromNode): void => {
      switch (message.kind) {
        case 'started':
          this.#ports = message.ports
          resolve()
          break
        case 'ready':
          this.#ready.resolve()
          break
        case 'log':
          events.onLog?.(message.line)
          break
        case 'report':
          this.#report?.resolve(message.report)
          this.#report = undefined
          break
        case 'credentials':
          void this.#sendCredentials(backup)
          break
        case 'backupClosed':
          this.#backupClosed?.resolve(message.result)
          break
        case 'faulty':
          this.#pendingFaultAcks.shift()?.()
          break
        case 'faultQuestion':
          this.#answer(message.ticket, events.onFaultQuestion?.(message.question) === true)
          break
        case 'stopAnnounced':
          this.#stopAnnounced.resolve()
          break
        case 'stopped':
          this.#left = message.left
          this.#stopped.resolve()
          break
        case 'notStarted': {
          this.#isExitExpected = true
          const { message: text, operator } = message
          reject(operator ? new ConfigError(text) : new Error(`${brokerName(brokerId)}: ${text}`))
          break
        }
        case 'failed':
          failed(new Error(message.message))
      }
    }
    const onExit = (reason: Error): void => {
      failed(reason)
      this.#exited()
    }
    body.handle({ onMessage, onExit })
  }

  /** Settles everything that waits for a message from the node. */
  #exited(): void {
    const ended = new Error(`${brokerName(this.brokerId)} has exited`)
    this.#ready.reject(ended)
    this.#hasExited = true
    this.#report?.reject(ended)
    this.#backupClosed?.resolve(undefined)
    for (const resolve of this.#pendingFaultAcks.splice(0)) resolve()
    this.#stopAnnounced.resolve()
    this.#stopped.resolve()
  }

  async #sendCredentials({ credentials }: Partial<BackupOptions> = {}): Promise<void> {
    const reply = credentials && (await credentialsReply(credentials))
    if (reply !== undefined && !this.#hasExited) this.#host.send(reply)
  }

  #answer(ticket: number, isYes: boolean): void {
    this.#host.send({ kind: 'faultAnswer', ticket, isYes })
  }

  /** Resolves once the broker has started. If it does not, ends its thread or process. */
  async startedOrKilled(): Promise<this> {
    try {
      await this.started
      return this
    } catch (error) {
      await this.kill()
      throw error
    }
  }

  get ports(): readonly number[] {
    return this.#ports
  }

  ready(): Promise<void> {
    return this.#ready.promise
  }

  report(): Promise<NodeReport> {
    if (this.#hasExited) return Promise.reject(new Error(`${brokerName(this.brokerId)} has exited`))
    if (this.#report === undefined) {
      this.#report = Promise.withResolvers()
      this.#host.send({ kind: 'report' })
    }
    return this.#report.promise
  }

  setFaults(faults: NodeFaultList): Promise<void> {
    if (this.#hasExited) return Promise.resolve()
    return new Promise(resolve => {
      this.#pendingFaultAcks.push(resolve)
      this.#host.send({ kind: 'faults', faults })
    })
  }

  closeBackup(step: BackupCloseStep): Promise<BackupClosed | undefined> {
    if (this.#hasExited) return Promise.resolve(undefined)
    this.#backupClosed = Promise.withResolvers()
    this.#host.send({ kind: 'closeBackup', step })
    return this.#backupClosed.promise
  }

  /** What the broker could not hand over; known once `stop` has resolved. */
  get left(): LeftBehind | undefined {
    return this.#left
  }

  async announceStop(how: StopKind): Promise<void> {
    if (this.#hasExited) return
    this.#host.resume()
    this.#host.send({ kind: 'announceStop', how })
    await waitAtMost(this.#stopAnnounced.promise, this.#clock, announceLimitMs)
  }

  async stop(how: StopKind, handOverMs?: number): Promise<void> {
    this.#isExitExpected = true
    // Resume first, because a paused node cannot receive the stop message.
    this.#host.resume()
    this.#host.send({ kind: 'stop', how, ...(handOverMs !== undefined && { handOverMs }) })
    const limitMs = (handOverMs ?? leadershipTransferTimeoutMs(how)) + flushLimitMs
    const isLate = await waitAtMost(this.#stopped.promise, this.#clock, limitMs, () => true)
    await (isLate ? this.#host.kill() : this.#host.end())
  }

  async kill(): Promise<void> {
    this.#isExitExpected = true
    await this.#host.kill()
  }

  pause(): void {
    this.#host.pause()
  }

  resume(): void {
    this.#host.resume()
  }
}
