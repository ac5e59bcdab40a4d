// The values or log lines outside steps that no stored step or wait has followed yet.

import type { KeptCalls } from './output-replay.ts'
import type { WritePlace } from './write-place.ts'

/** What is about to be sent to the store. */
export interface Checkpoint {
  /** The step whose result or failure it is. */
  readonly step?: string | undefined
  readonly hasFailed?: boolean
  /** Other steps are open. */
  readonly isConcurrent?: boolean
}

export class UnkeptCalls<Call extends { readonly hash: string; place: WritePlace }> {
  #calls: Call[] = []

  add(call: Call): void {
    this.#calls.push(call)
  }

  /** The calls of this turn were the handler's own, and not those of a step's callback. */
  claim(turn: number): void {
    for (const call of this.#calls) {
      if (call.place.turn === turn) call.place = { ...call.place, during: undefined }
    }
  }

  /**
   * The `tail` is the last calls, if callbacks have made them during one step. They share the fate
   * of that step: they are kept only with its result.
   */
  keep(at: Checkpoint): { kept: KeptCalls | undefined; tail: Call[]; tailStep?: string } {
    const calls = this.#calls
    const step = calls.at(-1)?.place.during ?? undefined
    const isBefore = ({ place }: Call): boolean => step === undefined || place.during !== step
    const tail = calls.splice(calls.findLastIndex(isBefore) + 1)
    const hasEnded = step !== undefined && step === at.step
    this.#calls = hasEnded ? [] : tail
    const kept = keptOf(hasEnded && !at.hasFailed ? calls.concat(tail) : calls, at)
    return hasEnded ? { kept, tail, tailStep: step } : { kept, tail }
  }

  clear(): Call[] {
    return this.#calls.splice(0)
  }
}

function keptOf(
  calls: readonly { readonly hash: string; readonly place: WritePlace }[],
  { isConcurrent }: Checkpoint,
): KeptCalls | undefined {
  if (calls.length === 0) return undefined
  let [until, own, late, during] = [0, '', '', '']
  for (const { hash, place } of calls) {
    until = Math.max(until, place.position)
    if (place.during !== undefined) during += hash
    else {
      own += hash
      if (isConcurrent || place.isConcurrent) late += hash
    }
  }
  return { until, own: own || undefined, late: late || undefined, during: during || undefined }
}
