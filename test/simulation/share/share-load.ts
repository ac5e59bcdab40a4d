// The share group of one run: its programs, its checkers, and the wait until it has finished all
// records.

import type { Clock } from '@klamm/base/env'
import type { Admin, Kafka } from '@klamm/client'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import type { Checkers } from '../checkers/checkers.ts'
import type { Ghost } from '../checkers/ghost.ts'
import type { ClientMachine, ClientProcess, Program } from '../clients/machine.ts'
import type { Undo } from '../mutations/patching.ts'
import { demand } from '../violation.ts'
import { LockChecker } from './lock-checker.ts'
import { prepareQueue } from './queue-load.ts'
import type { ShareOptions } from './share-options.ts'
import { prepareSharing } from './sharing-load.ts'
import { prepareStore } from './store-load.ts'
import { StoredStates } from './stored-states.ts'

export interface ShareLoadOptions {
  readonly share: ShareOptions
  readonly cluster: SimCluster
  readonly ghost: Ghost
  readonly checkers: Checkers
  /** A client on a machine that is not subject to faults. */
  readonly kafka: Kafka
  readonly clock: Clock
  readonly machine: (name: string, open: (process: ClientProcess) => Program) => ClientMachine
  /** The topic of the other programs, and an unused group id. */
  readonly topic: string
  readonly topicId: string
  readonly partitionCount: number
  readonly groupId: string
  /** Whether the nemesis changes the brokers' wall clocks. */
  readonly hasClockSkew: boolean
}

export interface ShareContext extends ShareLoadOptions {
  readonly stored: StoredStates
  readonly locks: LockChecker
}

export interface Consumers {
  /** The invariant that is violated if a record stays unfinished. */
  readonly rule: string
  /** Machines that are stopped together with the other writers of the run. */
  readonly writers: readonly ClientMachine[]
  readonly consumers: readonly ClientMachine[]
  /** The number of deliveries, if they are not those of the share group. */
  delivered?(): number
  /** Called repeatedly after the writers have stopped. Describes what is left to do. */
  unfinished(): Promise<string | undefined>
  /** Checks the recorded history. Throws `Violation`. */
  checkHistory(): void
}

/** Simulated time in which a healed cluster must have finished all records. */
const finishWithinMs = 90_000
const pollMs = 200

export class ShareLoad implements Disposable {
  readonly #context: ShareContext
  readonly #uninstall: Undo
  #programs: Consumers | undefined

  constructor(options: ShareLoadOptions) {
    const { scheduler } = options.cluster.world
    const stored = new StoredStates(options.checkers)
    const locks = new LockChecker(options.share, stored, () => scheduler.nowMs)
    this.#context = { ...options, stored, locks }
    this.#uninstall = locks.install()
  }

  /** The number of records that brokers have delivered. */
  get delivered(): number {
    return (
      this.#programs?.delivered?.() ??
      this.#context.locks.events.filter(({ type }) => type === 'deliver').length
    )
  }

  /** Starts the consumers, and returns the writers. */
  async start(admin: Admin): Promise<readonly ClientMachine[]> {
    const context = this.#context
    const { queue } = context.share
    if (queue === undefined) this.#programs = await prepareSharing(admin, context)
    else if (queue.isStore) this.#programs = await prepareStore(context, queue)
    else this.#programs = await prepareQueue(admin, context, queue)
    for (const consumer of this.#programs.consumers) consumer.start()
    return this.#programs.writers
  }

  /** Call after every event. Throws Violation. */
  check(): void {
    const { stored, locks } = this.#context
    if (locks.failures.length > 0) throw locks.failures[0]
    stored.check()
  }

  /** Call when the writers have stopped. */
  async finish(): Promise<void> {
    const { clock } = this.#context
    const programs = this.#programs
    if (programs === undefined) return
    const endMs = clock.monotonicMs() + finishWithinMs
    let left = await programs.unfinished()
    for (; left !== undefined && clock.monotonicMs() < endMs; left = await programs.unfinished()) {
      await clock.sleep(pollMs)
    }
    programs.checkHistory()
    demand(programs.rule, left === undefined, () => `after ${finishWithinMs} ms, ${left}`)
    await Promise.all(programs.consumers.map(consumer => consumer.stop()))
  }

  [Symbol.dispose](): void {
    this.#uninstall()
  }
}
