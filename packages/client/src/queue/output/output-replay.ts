// Which values, or which log lines, a replay must not write again (invariant OUT-2;
// docs/internals/design/steps.md#output). The handler's position among its steps decides whether a
// call can be a repeat at all. Within the replayed part, hashes pair the calls of branches that an
// ordinary await has put in another order.

import { murmur2 } from '@klamm/base'
import { outputLimits } from '@klamm/protocol/job-output'
import type { WritePlace } from './write-place.ts'

const { hashLength } = outputLimits

/** The calls outside steps that a stored step or wait has followed. A stored format, as JSON. */
export interface KeptCalls {
  /** The highest position among them. */
  readonly until: number
  /** The hashes of the handler's own calls. */
  readonly own?: string | undefined
  /** Those of them that a replay may make at a later position. */
  readonly late?: string | undefined
  /** The hashes of the calls with `WritePlace.isBeside`. */
  readonly during?: string | undefined
}

export interface Written {
  readonly text: string
  readonly hash: string
  readonly place: WritePlace
}

export function hashOf(bytes: Uint8Array): string {
  return (murmur2(bytes) >>> 0).toString(36).padStart(hashLength, '0')
}

/** What to store of these calls. With `isConcurrent`, other steps are open. */
export function keptOf(
  calls: readonly Omit<Written, 'text'>[],
  isConcurrent: boolean | undefined,
): KeptCalls | undefined {
  if (calls.length === 0) return undefined
  let [until, own, late, during] = [0, '', '', '']
  for (const { hash, place } of calls) {
    until = Math.max(until, place.position)
    if (place.isBeside) during += hash
    else {
      own += hash
      if (isConcurrent || place.isConcurrent) late += hash
    }
  }
  return { until, own: own || undefined, late: late || undefined, during: during || undefined }
}

class Hashes {
  readonly #times = new Map<string, number>()

  add(hashes = ''): void {
    for (let at = 0; at < hashes.length; at += hashLength) {
      const hash = hashes.slice(at, at + hashLength)
      this.#times.set(hash, (this.#times.get(hash) ?? 0) + 1)
    }
  }

  count(hash: string): number {
    return this.#times.get(hash) ?? 0
  }

  take(hash: string): boolean {
    const times = this.count(hash)
    if (times > 0) this.#times.set(hash, times - 1)
    return times > 0
  }
}

export class OutputReplay {
  readonly #own = new Hashes()
  readonly #late = new Hashes()
  readonly #during = new Hashes()
  #until = -1
  /** How many of the handler's own calls are still expected. */
  #left = 0
  /** Unexpected calls of the replay. Whether they are new or changed shows only at its end. */
  #held: Written[] = []
  /** The turns among them that have led to a step which no earlier run has called there. */
  readonly #newTurns = new Set<number | undefined>()
  /** The concurrent calls taken for changed since the last step. An expected one may still come. */
  #replacing: Written[] = []
  /** The calls of one turn beside a step, from the first that may repeat an expected one. */
  readonly #unsure: Written[] = []

  constructor(kept: readonly KeptCalls[]) {
    for (const { until, own = '', late, during } of kept) {
      this.#own.add(own)
      this.#late.add(late)
      this.#during.add(during)
      this.#left += own.length / hashLength
      this.#until = Math.max(this.#until, until)
    }
  }

  /** Whether calls wait for `endTurn`. */
  get isUnsure(): boolean {
    return this.#unsure.length > 0
  }

  /** Returns the calls to store now. */
  take(call: Written): Written[] {
    const turn = call.place.isBeside ? call.place.turn : undefined
    const count = this.#unsure.length
    const goesOn = count > 0 && count < this.#left && this.#unsure[0]?.place.turn === turn
    const earlier = goesOn || count === 0 ? undefined : this.endTurn()
    const isUnsure = goesOn || (turn !== undefined && this.#own.count(call.hash) > 0)
    if (isUnsure) this.#unsure.push(call)
    const taken = isUnsure ? [] : this.#take(call)
    return earlier === undefined ? taken : [...earlier, ...taken]
  }

  /** Returns the calls to store now. Those of `ownTurn` have proved to be the handler's. */
  endTurn(ownTurn?: number): Written[] {
    return this.#unsure.splice(0).flatMap(call => {
      const place = { ...call.place, isBeside: call.place.turn !== ownTurn }
      return this.#take({ ...call, place })
    })
  }

  /** Like `endTurn`, for a turn that has led to a new step. */
  endNewTurn(turn: number): Written[] {
    if (this.#held.length > 0) this.#newTurns.add(turn)
    return this.endTurn()
  }

  /** Returns the calls to store before a step or a wait. */
  checkpoint(): Written[] {
    this.#replacing = []
    return [...this.endTurn(), ...this.#takeNew()]
  }

  #take(call: Written): Written[] {
    const { hash, place } = call
    const isReplaying = place.isBehind || place.position <= this.#until
    if (place.step !== undefined) return [...(isReplaying ? this.#takeNew() : this.settle()), call]
    // A function that runs is new work, and so is what its callbacks write.
    const isOwn = !place.isBeside
    const isLate = !place.isPrompt && this.#late.count(hash) > 0
    const mayRepeat = isLate || place.isBehind || (isOwn && (isReplaying || place.mayBeBehind))
    if (mayRepeat && this.#left > 0 && this.#own.take(hash)) {
      return --this.#left === 0 ? this.settle() : []
    }
    if (isLate && isOwn && this.#replacing.length > 0 && this.#own.take(hash))
      return this.#replacing.splice(0, 1)
    if ((isReplaying || place.isLoose) && isOwn && this.#during.take(hash)) return []
    if (!isReplaying || this.#left === 0) return [...this.settle(), call]
    if (!isOwn) return [call]
    this.#held.push(call)
    // Some of them are new, whatever else comes.
    if (this.#held.length <= this.#left) return []
    return [...this.#takeNew(), ...this.#held.splice(this.#left)]
  }

  /** Call when the replay is over. Returns the held calls that replace no earlier one. */
  settle(): Written[] {
    const marked = this.#takeNew()
    const changed = this.#held.splice(0, this.#left)
    this.#left -= changed.length
    for (const call of changed) if (call.place.isConcurrent) this.#replacing.push(call)
    return [...marked, ...this.#held.splice(0)]
  }

  /** Takes the held calls of the new turns, in order with any beyond those expected. */
  #takeNew(): Written[] {
    if (this.#newTurns.size === 0) return []
    let room = this.#left
    const { held = [], taken = [] } = Object.groupBy(this.#held, ({ place }) =>
      !this.#newTurns.has(place.turn) && room-- > 0 ? 'held' : 'taken',
    )
    this.#held = held
    this.#newTurns.clear()
    return taken
  }
}
