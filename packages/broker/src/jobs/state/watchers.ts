// The clients that wait for the progress and the end of jobs. A leader keeps them only in memory.

import { assert } from '@klamm/base'
import type { JobEvent } from '@klamm/protocol/jobs'

/** Beyond this length of unsent events, a watcher only notes which jobs to describe again. */
const maxEventsLength = 1024 * 1024
const eventOverhead = 200

export interface Watcher {
  readonly name: string
  readonly ids: Set<string>
  events: JobEvent[]
  eventsLength: number
  /** The ids whose current state is to be sent. */
  readonly stale: Set<string>
  wantsOutput?: boolean | undefined
  /** How many requests it has sent. */
  requests: number
  /** On the monotonic clock. */
  expiresMs: number
}

export class Watchers {
  readonly byName = new Map<string, Watcher>()
  /** The watchers that have new events. The driver clears it. */
  readonly notified = new Set<Watcher>()
  readonly #byId = new Map<string, Set<Watcher>>()
  #count = 0

  /** The ids of all watchers. */
  get count(): number {
    return this.#count
  }

  has(id: string): boolean {
    return this.#count > 0 && this.#byId.has(id)
  }

  open(name: string): Watcher {
    const watcher = this.byName.get(name) ?? {
      name,
      ids: new Set(),
      events: [],
      eventsLength: 0,
      stale: new Set(),
      requests: 0,
      expiresMs: 0,
    }
    this.byName.set(name, watcher)
    return watcher
  }

  close(watcher: Watcher): void {
    for (const id of watcher.ids) this.remove(watcher, id)
    this.byName.delete(watcher.name)
  }

  add(watcher: Watcher, id: string): void {
    watcher.stale.add(id)
    if (watcher.ids.has(id)) return
    watcher.ids.add(id)
    this.#byId.set(id, (this.#byId.get(id) ?? new Set()).add(watcher))
    this.#count += 1
  }

  remove(watcher: Watcher, id: string): void {
    watcher.stale.delete(id)
    if (!watcher.ids.delete(id)) return
    const all = this.#byId.get(id)
    all?.delete(watcher)
    if (all?.size === 0) this.#byId.delete(id)
    this.#count -= 1
    assert(this.#count >= this.#byId.size, 'each watched id must have a watcher')
  }

  emitOutput(id: string): void {
    for (const watcher of this.#byId.get(id) ?? []) {
      if (watcher.wantsOutput) this.#tell(watcher, { id, state: 'active' }, eventOverhead)
    }
  }

  emit(event: JobEvent, isLast: boolean): void {
    const { id, progress, result, error = '', thrown = '' } = event
    const length = eventOverhead + (progress?.length ?? 0) + (result ?? error + thrown).length
    for (const watcher of [...(this.#byId.get(id) ?? [])]) {
      if (this.#tell(watcher, event, length) && isLast) this.remove(watcher, id)
    }
  }

  /** False if the watcher has no room for the event. */
  #tell(watcher: Watcher, event: JobEvent, length: number): boolean {
    this.notified.add(watcher)
    if (watcher.eventsLength >= maxEventsLength) {
      watcher.stale.add(event.id)
      return false
    }
    watcher.events.push(event)
    watcher.eventsLength += length
    return true
  }
}
