// Lets a request that reads metadata wait for the changes that this broker has received but not
// yet applied, so that a client sees on any broker what the controller has confirmed (META-2).

import { type Clock, Notifier } from '@klamm/base/env'
import type { MetadataPublisher } from '../metadata/publisher.ts'

/**
 * How long requests wait for a broker that applies nothing, in ms. Together with the start gate's
 * wait, it is below the second that KafkaJS gives its first request.
 */
const maxWaitMs = 400

export interface PendingMetadataOptions {
  readonly clock: Clock
  /** The offset of the last entry in this broker's metadata log, committed or not. */
  readonly receivedOffset: () => number
  readonly appliedOffset: () => number
}

export class PendingMetadata implements MetadataPublisher {
  readonly name = 'pending metadata'
  readonly #options: PendingMetadataOptions
  readonly #applied: Notifier
  /** Set when a wait timed out, for example without a quorum, until the next change is applied. */
  #isStuck = false

  constructor(options: PendingMetadataOptions) {
    this.#options = options
    this.#applied = new Notifier(options.clock)
  }

  get isWorthWaiting(): boolean {
    return !this.#isStuck && this.#options.appliedOffset() < this.#options.receivedOffset()
  }

  publish(): void {
    this.#isStuck = false
    this.#applied.notify()
  }

  /**
   * Resolves once the entries received so far are applied, or after `maxWaitMs`. Rejects with the
   * signal's reason if it aborts first.
   */
  async whenApplied(signal: AbortSignal): Promise<void> {
    const { clock, receivedOffset, appliedOffset } = this.#options
    const target = receivedOffset()
    const endMs = clock.monotonicMs() + maxWaitMs
    // A new controller may replace the entries with fewer ones.
    while (appliedOffset() < Math.min(target, receivedOffset())) {
      if (await this.#applied.wait(Math.max(0, endMs - clock.monotonicMs()), signal)) continue
      this.#isStuck = true
      return
    }
  }
}
