// Owns the broker processes of a provisioned cluster, and keeps them running through an upgrade.
// When a supervisor of another Klamm version takes over, the old supervisor closes its `Cluster`
// object without stopping the brokers. The new supervisor then restarts the brokers one at a time
// with the new version.

import { messageOf } from '@klamm/base/env'
import type { Launcher, NodeEvents, NodeHandle } from '@klamm/cluster/internal/launch/launcher'
import type { NodeOptions } from '@klamm/node/run/node-options'
import type { Channel, FromNew, FromOld } from './handover-protocol.ts'

interface BrokerProcess {
  readonly node: NodeHandle
  readonly options: NodeOptions
  hasEnded: boolean
}

/** Launches brokers as processes that communicate through sockets in a shared directory. */
export interface ProcessStarter extends Launcher {
  readonly socketDirectory: string
  /** Leaves the socket directory in place for the next supervisor. */
  disown(): Promise<void>
}

export class BrokerProcesses implements ProcessStarter {
  readonly clients: Launcher['clients']
  readonly socketDirectory: string
  readonly #launcher: ProcessStarter
  readonly #processes = new Map<number, BrokerProcess>()
  #successor: Channel<FromOld, FromNew> | undefined

  constructor(launcher: ProcessStarter) {
    this.#launcher = launcher
    this.clients = launcher.clients
    this.socketDirectory = launcher.socketDirectory
  }

  async launch(options: NodeOptions, events: NodeEvents): Promise<NodeHandle> {
    const node = await this.#launcher.launch(options, {
      onFaultQuestion: question => events.onFaultQuestion?.(question) === true,
      onFailure: (brokerId, error) => {
        this.#markEnded(brokerId)
        if (this.#successor === undefined) events.onFailure(brokerId, error)
        else this.#successor.send({ kind: 'broke', brokerId, error: error.message })
      },
    })
    const { brokerId, ports } = node
    this.#processes.set(brokerId, { node, options, hasEnded: false })
    const unlessGiven = async (end: () => Promise<void>): Promise<void> => {
      if (this.#successor === undefined) await end()
    }
    return {
      brokerId,
      ports,
      ready: () => node.ready(),
      announceStop: how => unlessGiven(async () => await node.announceStop?.(how)),
      stop: how => unlessGiven(() => node.stop(how)),
      // Brokers that were handed over keep running, and making restore points.
      closeBackup: async step =>
        this.#successor === undefined ? await node.closeBackup?.(step) : { problem: undefined },
      kill: () => unlessGiven(() => node.kill()),
      report: () => node.report(),
      setFaults: faults => node.setFaults(faults),
      pause: () => node.pause(),
      resume: () => node.resume(),
    }
  }

  /**
   * Transfers control of the brokers to the new supervisor. After this call, closing the `Cluster`
   * leaves the brokers running.
   */
  transferTo(successor: Channel<FromOld, FromNew>): void {
    this.#successor = successor
  }

  /**
   * Serves the new supervisor's requests until it disconnects, then stops any remaining brokers.
   */
  async serve(): Promise<void> {
    const successor = this.#successor
    if (successor === undefined) return
    const ended = Promise.withResolvers<void>()
    successor.listen(
      message => {
        if (message.kind === 'ask') void this.#handleRequest(message, successor)
      },
      () => ended.resolve(),
    )
    await ended.promise
    const left = [...this.#processes.values()].filter(({ hasEnded }) => !hasEnded)
    await Promise.allSettled(left.map(({ node }) => node.stop('all')))
  }

  disown(): Promise<void> {
    return this.#launcher.disown()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#successor === undefined) await this.#launcher[Symbol.asyncDispose]()
    else await this.disown()
  }

  async #handleRequest(
    { id, brokerId, wish, argument }: FromNew & { readonly kind: 'ask' },
    successor: Channel<FromOld, FromNew>,
  ): Promise<void> {
    try {
      const kept = this.#processes.get(brokerId)
      if (kept === undefined)
        throw new Error(`the previous supervisor has no process for broker ${brokerId}`)
      if (wish === 'stop' || wish === 'kill') this.#markEnded(brokerId)
      const value =
        wish === 'launch' ? await this.#launchAgain(kept) : await kept.node[wish](argument as never)
      successor.send({ kind: 'answer', id, value })
    } catch (error) {
      successor.send({ kind: 'answer', id, error: messageOf(error) })
    }
  }

  #markEnded(brokerId: number): void {
    const kept = this.#processes.get(brokerId)
    if (kept !== undefined) kept.hasEnded = true
  }

  async #launchAgain({ options }: BrokerProcess): Promise<readonly number[]> {
    // This method runs only after another supervisor has taken over. `launch` then reports failures
    // to that supervisor and never calls `onFailure`.
    const { ports } = await this.launch(options, { onFailure: () => undefined })
    return ports
  }
}
