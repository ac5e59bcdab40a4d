// Feeds events to the state machine, keeps its timers, and passes its other effects to the drivers.

import { present } from '@klamm/base/assert'
import { backgroundClock, nodeClock } from '@klamm/base/clock'
import type { Clock, Logger, Timer } from '@klamm/base/env'
import { ApplicationStart } from './application-start.ts'
import type { Effect, Event, Facts, TimerName } from './core/events.ts'
import { Lifecycle } from './core/lifecycle.ts'

export type Handlers = {
  readonly [Kind in Effect['kind']]?: (effect: Effect & { kind: Kind }) => unknown
}

export class LifecycleRunner {
  readonly machine: Lifecycle
  readonly application: ApplicationStart
  readonly facts: Facts
  readonly log: Logger
  readonly clock: Clock
  readonly #handlers: Handlers
  readonly #timers = new Map<TimerName, Timer>()
  /** An effect may cause an event, whose effects then wait for the earlier ones. */
  readonly #pending: Effect[] = []
  #isPerforming = false

  constructor(log: Logger, facts: Partial<Facts>, clock: Clock = nodeClock) {
    const processStartMs = clock.monotonicMs() - process.uptime() * 1_000
    const usual = { isDevelopment: false, processStartMs }
    this.facts = { ...usual, ...facts }
    this.machine = new Lifecycle(this.facts)
    this.application = new ApplicationStart(backgroundClock, log)
    this.log = log
    this.clock = clock
    this.#handlers = {
      log: ({ level, message, fields }) => log[level](message, fields),
      timer: ({ name, atMs }) => {
        this.#timers.get(name)?.cancel()
        if (atMs === undefined) return
        const inMs = Math.max(0, atMs - clock.monotonicMs())
        const fire = (): void => this.send({ kind: 'timer', name })
        this.#timers.set(name, clock.setTimer(inMs, fire))
      },
    }
  }

  handle(handlers: Handlers): void {
    Object.assign(this.#handlers, handlers)
  }

  readonly send = (event: Event): void => {
    this.#pending.push(...this.machine.step(event, this.clock.monotonicMs()))
    if (this.#isPerforming) return
    this.#isPerforming = true
    try {
      for (let effect = this.#pending.shift(); effect; effect = this.#pending.shift()) {
        const handlers: Partial<Record<string, (effect: never) => unknown>> = this.#handlers
        present(handlers[effect.kind], 'each effect has a driver')(effect as never)
      }
    } finally {
      this.#isPerforming = false
    }
  }
}
