// The state and the enqueued jobs of a handler that is being checked, as JSON in memory.

import type { EffectHost } from '@klamm/client/internal'

interface EnqueuedCall {
  readonly queue: string
  readonly name: string
  readonly data: unknown
}

function copyOf(value: unknown): unknown {
  return value === undefined ? undefined : JSON.parse(JSON.stringify(value))
}

export class NotedEffects implements EffectHost {
  /** Has a field only if the handler has used it. */
  readonly noted: { state?: unknown; enqueued?: EnqueuedCall[] } = {}
  readonly #initial: unknown

  constructor(state: unknown) {
    this.#initial = copyOf(state)
  }

  read(): unknown {
    return copyOf('state' in this.noted ? this.noted.state : this.#initial)
  }

  set(value: unknown): void {
    this.noted.state = copyOf(value)
  }

  delete(): void {
    this.noted.state = undefined
  }

  enqueue(...[target, name, data]: Parameters<EffectHost['enqueue']>): void {
    const queue = typeof target === 'string' ? target : target.name
    this.noted.enqueued ??= []
    this.noted.enqueued.push({ queue, name, data: copyOf(data) })
  }
}
