// What the programs of clients cannot use until `klamm.version` is raised. Nothing of it can be
// stored below that level, so the clients repeat it to every broker.

import type { Clock } from '@klamm/base/env'
import { type LevelWait, levelWaitRepeatMs } from '@klamm/protocol/cluster-health'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import { queueNameOf } from '@klamm/protocol/queue-name'

/** Further waits are left out. They have the same remedy. */
const maxWaits = 100
const maxTextLength = 250
const maxNamedQueues = 5

export class LevelWaits {
  readonly #clock: Clock
  readonly #waits = new Map<string, LevelWait & { readonly untilMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  note(wait: LevelWait): void {
    const key = `${wait.topic} ${wait.effect}`
    if (key.length > 2 * maxTextLength || !/^[ -~]+$/.test(key)) return
    this.#expire()
    if (this.#waits.size >= maxWaits && !this.#waits.has(key)) return
    this.#waits.set(key, { ...wait, untilMs: this.#clock.monotonicMs() + 3 * levelWaitRepeatMs })
  }

  /** The texts are the same on all brokers, so that health lists each once. */
  notices(level: number): CodedNotice[] {
    this.#expire()
    const queues = new Map<string, string[]>()
    for (const wait of this.#waits.values()) {
      if (wait.level <= level) continue
      const text = `${wait.effect} until klamm.version is ${wait.level}, and it is ${level}`
      queues.set(text, [...(queues.get(text) ?? []), queueNameOf(wait.topic)])
    }
    return [...queues].map(([text, names]) => {
      const more = names.length > maxNamedQueues ? ' and others' : ''
      const subject = `queue ${names.sort().slice(0, maxNamedQueues).join(', ')}${more}`
      const remedy = 'update all brokers, then run `klamm cluster upgrade`'
      return {
        code: 'upgrade_needed',
        message: `${subject}: ${text}; ${remedy}`,
        isDegrading: false,
      }
    })
  }

  #expire(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { untilMs }] of this.#waits) if (untilMs <= nowMs) this.#waits.delete(key)
  }
}
