// Shared by the test scripts of the partition state machines: the arguments of a command, and the
// state machines that the commands drive.

import { EpochCache } from '../../../log/core/epoch-cache.ts'
import type { ProducerStates } from '../../../log/core/producer-state.ts'
import type { IsrProposal } from '../isr-state.ts'
import type { FollowerFetch, PartitionFollower } from '../partition-follower.ts'
import type { PartitionLeader } from '../partition-leader.ts'

/** One command of a script, as parsed by the script runner of the base package. */
export interface Command {
  readonly name: string
  has(key: string): boolean
  string(key: string, otherwise?: string): string
  number(key: string, otherwise?: number): number
  numbers(key: string, otherwise?: readonly number[]): readonly number[]
  list(key: string, otherwise?: readonly string[]): readonly string[]
}

export interface ScriptState {
  leader: PartitionLeader | undefined
  follower: PartitionFollower | undefined
  producers: ProducerStates | undefined
  /** The leader epoch cache of the leader's or follower's log. */
  epochs: EpochCache
  /** The leader's most recent ISR proposal. */
  proposal: IsrProposal | undefined
  /** The follower's most recent fetch. */
  fetch: FollowerFetch | undefined
}

export function newScriptState(): ScriptState {
  return {
    leader: undefined,
    follower: undefined,
    producers: undefined,
    epochs: new EpochCache(),
    proposal: undefined,
    fetch: undefined,
  }
}

/** Parses an argument such as `key=(5@10,6@12)` into pairs of numbers. */
export function pairs(command: Command, key: string): readonly (readonly [number, number])[] {
  return command.list(key, []).map(text => {
    const [first = Number.NaN, second = Number.NaN] = text.split('@').map(Number)
    return [first, second]
  })
}

/**
 * Parses `epochs=(0@0,4@8) before=0`: the start offset of each leader epoch, and the epoch of the
 * record just before the log start offset.
 */
export function epochsOf(command: Command): EpochCache {
  const entries = pairs(command, 'epochs').map(([epoch, startOffset]) => ({ epoch, startOffset }))
  return new EpochCache(entries, command.has('before') ? command.number('before') : undefined)
}

export function needed<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`the script has no ${what} yet`)
  return value
}
