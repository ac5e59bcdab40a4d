// Carries out a recovery that an operator has confirmed on a running broker: stops the broker,
// rewrites its directory, and starts it again in the same thread. It runs in the simulator too.

import { type Clock, type Logger, messageOf } from '@klamm/base/env'
import {
  type BackupComparison,
  type Broker,
  gapText,
  type RecoveryHost,
  type RecoveryReport,
} from '@klamm/broker'
import { type GenerationStore, generationOf } from '../directory/generation.ts'
import { FencedError } from '../peers/fence.ts'

export interface RecoveryRestartOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly generations: GenerationStore
  /** Stops the broker, runs `between`, and starts the broker. Reports its own failures. */
  readonly restart: (between: () => Promise<void>) => void
  readonly rewrite: (backup: BackupComparison) => Promise<RecoveryReport>
}

/** Lets the response to the confirmation leave before the connections close, in ms. */
const responseMs = 100

/** How many topics and queues a log entry names. */
const maxNamed = 30

export class RecoveryRestart {
  readonly #options: RecoveryRestartOptions
  #failure: string | undefined

  constructor(options: RecoveryRestartOptions) {
    this.#options = options
  }

  /** For the options of a broker that is about to open. */
  host(): RecoveryHost {
    const { clock, generations, restart } = this.#options
    return {
      generation: generationOf(generations.read().lineage),
      failure: this.#failure,
      recover: backup =>
        void clock.setTimer(responseMs, () => restart(() => this.#rewrite(backup))),
    }
  }

  /**
   * A recovery fences all other brokers, also standbys, and replacements that wait with a
   * configured id. Those have nothing that could conflict with the new generation, whose snapshot
   * replaces their metadata, so they restart in it. Returns whether `error` has been dealt with in
   * this way.
   */
  rejoins(broker: Broker | undefined, error: unknown): boolean {
    const { log, generations, restart } = this.#options
    if (!(error instanceof FencedError) || broker?.hasVoteOrRecords !== false) return false
    log.warn('the broker has neither a vote nor records, and restarts in the recovered cluster')
    restart(async () => generations.write({ lineage: error.fencedBy }))
    return true
  }

  /** After a failure the broker starts too, because its process may hold the last disk. */
  async #rewrite(backup: BackupComparison): Promise<void> {
    const { log, generations, rewrite } = this.#options
    this.#failure = undefined
    try {
      if (generations.read().fencedBy !== undefined)
        throw new Error('the cluster has meanwhile been recovered from another broker')
      const { losses, queues, brokerId, ...gap } = await rewrite(backup)
      log.warn('the cluster was recovered: this broker is its only voter', {
        incompleteTopics: losses.slice(0, maxNamed).map(({ topic }) => topic),
        affectedQueues: queues.slice(0, maxNamed),
        unknown: gapText(brokerId, gap),
      })
    } catch (error) {
      this.#failure = messageOf(error)
      log.error('the recovery failed', { error })
    }
  }
}
