// Makes the calls of BullMQ's `QueueEvents`, and compares the events with the history (BULL-3).

import type { KlammBackend } from '../../../packages/client/src/bullmq/backend.ts'
import { demand } from '../violation.ts'
import type { Application } from './calls.ts'
import type { Event } from './history.ts'
import { type Site, tolerating } from './site.ts'

export class Listener {
  readonly queue: string
  backend: KlammBackend | undefined
  /** How many of the queue's events lie before the next one. */
  #count: number | undefined
  /** Before its first event: how many it may leave out. */
  #latest = 0
  readonly #site: Site

  constructor(site: Site, queue: string) {
    this.#site = site
    this.queue = queue
  }

  get isBehind(): boolean {
    return (this.#count ?? this.#latest) < this.#site.history(this.queue).events.length
  }

  /** A later process goes on after the last event of the one before. */
  async run(app: Application): Promise<void> {
    const history = () => this.#site.history(this.queue).events
    const backend = app.open(this.queue)
    this.backend = backend
    const earliest = history().length
    // `setName` hides an outage, after which listening starts with a later `readEvents`.
    const [, isReady] = await Promise.all([
      backend.setName('listener'),
      tolerating(backend.waitUntilReady().then(() => true)),
    ])
    this.#latest = isReady ? history().length : Number.POSITIVE_INFINITY
    let id = history()[(this.#count ?? 0) - 1]?.[0] ?? '$'
    while (backend.closing === undefined) {
      const read = backend.readEvents(id, 10_000) as Promise<[string, Event[]][] | null>
      const data = await tolerating(read)
      if (data === undefined) await app.env.clock.sleep(100)
      for (const event of data?.[0]?.[1] ?? []) {
        const start = Math.min(Math.max(Number(event[0].split('-')[1]) - 1, earliest), this.#latest)
        const expected = history()[this.#count ?? start]
        demand('BULL-3', JSON.stringify(event) === JSON.stringify(expected), () => {
          return `a listener of ${this.queue} got ${event} after ${id}, and not ${expected}`
        })
        this.#count = (this.#count ?? start) + 1
        id = event[0]
      }
    }
  }
}
