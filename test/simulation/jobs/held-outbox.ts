// Stands in for an outbox table whose relay runs when the test says so.

import type { Queue } from '@klamm/client'
import { queueLink } from '../../../packages/client/src/queue/definitions/definitions.ts'
import { jobOf } from '../../../packages/client/src/queue/outbox/jobs.ts'

export class HeldOutbox {
  readonly #rows: [jobId: string, job: string, data: string][] = []
  #relayed = 0

  /** Takes the INSERT of `add`. */
  readonly db = {
    query: async (_text: string, values: unknown[] = []) => {
      const inserted = values.find(value => String(value).startsWith('[['))
      this.#rows.push(...JSON.parse(String(inserted ?? '[]')))
      return { rows: [] }
    },
  }

  /** May be repeated after a failure. */
  async relay<Data, Result>(queue: Queue<Data, Result>): Promise<void> {
    for (; this.#relayed < this.#rows.length; this.#relayed++) {
      const [jobId, job, data] = this.#rows[this.#relayed]!
      const row = { jobId, job, data, rowId: '', token: `row ${this.#relayed}`, addedAt: '0' }
      await queue[queueLink].store('').adder.send([jobOf(row, 86_400_000)!])
    }
  }
}
