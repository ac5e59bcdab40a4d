// Asks the parent of a broker's thread or process about injected faults.

import type { Clock } from '@klamm/base/env'
import type { AskOwner } from '../faults/fault.ts'
import type { FromNode } from './control-messages.ts'

/**
 * How long an optional question waits, in ms. A test may block its event loop, for example in
 * `execSync`, while the program that it runs meets the faults.
 */
export const blockedParentMs = 1_000

export class ParentQuestions {
  readonly #post: (message: FromNode) => void
  readonly #clock: Clock
  readonly #waiting = new Map<number, (isYes: boolean) => void>()
  #lastTicket = 0
  #isParentBlocked = false

  constructor(post: (message: FromNode) => void, clock: Clock) {
    this.#post = post
    this.#clock = clock
  }

  readonly ask: AskOwner = (question, isOptional = false) => {
    this.#lastTicket += 1
    const ticket = this.#lastTicket
    this.#post({ kind: 'faultQuestion', ticket, question })
    if (isOptional && this.#isParentBlocked) return Promise.resolve(true)
    return new Promise(resolve => {
      const giveUp = (): void => {
        this.#isParentBlocked = true
        this.#waiting.delete(ticket)
        resolve(true)
      }
      const timer = isOptional ? this.#clock.setTimer(blockedParentMs, giveUp) : undefined
      this.#waiting.set(ticket, isYes => {
        timer?.cancel()
        resolve(isYes)
      })
    })
  }

  answered(ticket: number, isYes: boolean): void {
    this.#isParentBlocked = false
    this.#waiting.get(ticket)?.(isYes)
    this.#waiting.delete(ticket)
  }
}
