// Warns of messages that have been in a handler or a loop's body for long. It compares samples, so
// that delivering a message needs neither a timer nor the time.

import type { ClientCore } from '../../core.ts'

export interface RunningCall {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Distinguishes the calls for one message. */
  readonly sequence: number
}

const samplesPerLimit = 6
const warningIntervalMs = 300_000

export class SlowHandlers {
  readonly #slowMs: number
  readonly #running: () => Iterable<RunningCall>
  /** For each call of the last sample, the number of earlier samples that had it. */
  #samples = new Map<string, number>()

  constructor(slowMs: number, running: () => Iterable<RunningCall>) {
    this.#slowMs = slowMs
    this.#running = running
  }

  list(): RunningCall[] {
    return [...this.#running()].filter(
      call => (this.#samples.get(idOf(call)) ?? 0) >= samplesPerLimit,
    )
  }

  start({ env, scope }: ClientCore, groupId: string | undefined): void {
    if (this.#slowMs === Infinity) return
    scope.spawn('slow handlers', async signal => {
      let quietUntilMs = -Infinity
      for (;;) {
        await env.clock.sleep(Math.ceil(this.#slowMs / samplesPerLimit), signal)
        const ids = Array.from(this.#running(), idOf)
        this.#samples = new Map(ids.map(id => [id, (this.#samples.get(id) ?? -1) + 1]))
        const slow = this.list()
        if (slow[0] === undefined || env.clock.monotonicMs() < quietUntilMs) continue
        quietUntilMs = env.clock.monotonicMs() + warningIntervalMs
        const { topic, partition, offset } = slow[0]
        env.log.warn(
          `a handler has been processing a message for over ${this.#slowMs} ms, and may block ` +
            'others: set handlerTimeoutMs, or raise slowHandlerMs if that is normal',
          { groupId, topic, partition, offset, slowHandlers: slow.length },
        )
      }
    })
  }
}

function idOf({ topic, partition, offset, sequence }: RunningCall): string {
  return `${topic} ${partition} ${offset} ${sequence}`
}
