// One rule on one broker: its counts, and whatever waits for it to end.

import type { Clock, Timer } from '@klamm/base/env'
import { isClusterWide, Tally } from './core/tally.ts'
import type { AskOwner, NodeRule } from './fault.ts'
import { isWholeApi } from './matching.ts'
import type { LoggedRequest } from './rules.ts'

export interface RuleHost {
  readonly brokerId: number
  readonly clock: Clock
  readonly ask: AskOwner
}

/** How many different requests that do not match are reported, of the rule's API and others. */
const maxMisses = { sameApi: 5, otherApi: 15 }

export class ActiveRule {
  readonly rule: NodeRule
  readonly #host: RuleHost
  /** Undefined if the owner of the cluster counts. */
  readonly #tally: Tally | undefined
  readonly #misses = { sameApi: new Set<string>(), otherApi: new Set<string>() }
  readonly #waits = new Set<() => void>()
  #hasEnded = false

  constructor(rule: NodeRule, host: RuleHost) {
    this.rule = rule
    this.#host = host
    this.#tally = isClusterWide(rule) ? undefined : new Tally(rule)
  }

  /** Counts a matching request, and tells whether the rule is to affect it. */
  async selects(): Promise<boolean> {
    const { brokerId, ask } = this.#host
    if (this.#hasEnded) return false
    return this.#tally?.select(brokerId) ?? (await ask({ kind: 'select', ruleId: this.rule.id }))
  }

  giveBack(): void {
    if (this.#tally === undefined) void this.#host.ask({ kind: 'giveBack', ruleId: this.rule.id })
  }

  /**
   * Counts a hit, unless the fault has been healed. The rule may act only after a yes, so that the
   * count is right by the time that a client notices anything.
   */
  async hits(request?: LoggedRequest): Promise<boolean> {
    if (this.#hasEnded) return false
    const question = { kind: 'hit', ruleId: this.rule.id, request } as const
    return await this.#host.ask(question, isWholeApi(this.rule))
  }

  missed(apiKey: number, describe: () => string): void {
    const kind = apiKey === this.rule.apiKey ? 'sameApi' : 'otherApi'
    const misses = this.#misses[kind]
    if (misses.size >= maxMisses[kind]) return
    const text = describe()
    if (misses.has(text)) return
    misses.add(text)
    void this.#host.ask({ kind: 'miss', ruleId: this.rule.id, text })
  }

  /** Resolves when the rule ends or `signal` aborts, and at the latest after `delayMs`. */
  wait(signal: AbortSignal, delayMs?: number): Promise<void> {
    if (this.#hasEnded || signal.aborted) return Promise.resolve()
    return new Promise(resolve => {
      let timer: Timer | undefined
      const done = (): void => {
        timer?.cancel()
        signal.removeEventListener('abort', done)
        this.#waits.delete(done)
        resolve()
      }
      if (delayMs !== undefined) timer = this.#host.clock.setTimer(delayMs, done)
      signal.addEventListener('abort', done)
      this.#waits.add(done)
    })
  }

  /** Lets go of every request, response and connection (invariant TST-4). */
  end(): void {
    this.#hasEnded = true
    for (const done of this.#waits) done()
  }
}
