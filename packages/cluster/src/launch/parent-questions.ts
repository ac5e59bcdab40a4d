// Asks the parent of a broker's thread or process about injected faults.

import type { Clock } from '@klamm/base/env'
import type { AskOwner, FaultQuestion } from '../faults/fault.ts'
import type { FromNode } from './control-messages.ts'

/**
 * How long an optional question waits, in ms. A test may block its event loop, for example in
 * `execSync`, while the program that it runs meets the faults.
 */
export const blockedParentMs = 1_000

/** A blocked parent is told of this many hits one by one. Further hits are only counted. */
export const maxUnansweredHits = 10_000

export class ParentQuestions {
  readonly #post: (message: FromNode) => void
  readonly #clock: Clock
  readonly #waiting = new Map<number, (isYes: boolean) => void>()
  /** By rule id. */
  readonly #unreportedHits = new Map<number, number>()
  #lastTicket = 0
  #lastAnsweredTicket = 0
  #isParentBlocked = false

  constructor(post: (message: FromNode) => void, clock: Clock) {
    this.#post = post
    this.#clock = clock
  }

  readonly ask: AskOwner = (question, isOptional = false) => {
    if (isOptional && this.#isParentBlocked) {
      const { ruleId } = question
      if (this.#lastTicket - this.#lastAnsweredTicket < maxUnansweredHits) this.#send(question)
      else this.#unreportedHits.set(ruleId, (this.#unreportedHits.get(ruleId) ?? 0) + 1)
      return Promise.resolve(true)
    }
    const ticket = this.#send(question)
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
    this.#lastAnsweredTicket = ticket
    for (const [ruleId, count] of this.#unreportedHits) this.#send({ kind: 'hits', ruleId, count })
    this.#unreportedHits.clear()
  }

  #send(question: FaultQuestion): number {
    this.#lastTicket += 1
    this.#post({ kind: 'faultQuestion', ticket: this.#lastTicket, question })
    return this.#lastTicket
  }
}
