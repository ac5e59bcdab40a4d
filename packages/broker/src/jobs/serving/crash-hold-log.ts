// Logs the jobs that are held after a crash while no instance may run them, and the end of that.

import type { Logger } from '@klamm/base/env'
import { queueNameOf } from '@klamm/protocol/queue-name'
import { heldAfterCrash } from '../rules/crash-holds.ts'
import type { Store } from '../state/store.ts'
import type { LeaderPart } from './store-leader.ts'

const heldMessage =
  'a job that may have killed an instance is held, with the later jobs of its key or scheduler; ' +
  'start the missing instance, or run `klamm queue release`'

export class CrashHoldLog implements LeaderPart {
  readonly #store: Store
  readonly #log: Logger
  /** The ids of the first held jobs at the last commit. */
  #logged: readonly string[] | undefined

  constructor(store: Store, log: Logger) {
    this.#store = store
    this.#log = log
  }

  beforeCommit(): void {
    const held = heldAfterCrash(this.#store)
    if (held === undefined && this.#logged === undefined) return
    const { topic, partition } = this.#store.address
    const at = { queue: queueNameOf(topic), partition }
    if (held === undefined) this.#log.info('the jobs that were held after a crash may run', at)
    for (const { id, name, until } of held ?? []) {
      if (this.#logged?.includes(id)) continue
      this.#log.warn(heldMessage, { ...at, jobId: id, name, atMostMs: until - this.#store.nowMs })
    }
    this.#logged = held?.map(({ id }) => id)
  }

  step(): undefined {}

  close(): void {}
}
