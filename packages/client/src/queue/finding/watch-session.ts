// Follows jobs in one partition of a job store until they finish, with one waiting request.

import { Backoff } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { DescribeJobs } from '@klamm/protocol'
import { type JobEvent, type JobQueries, jobLimits } from '@klamm/protocol/jobs'
import { isHandedOver } from '../../errors.ts'
import { longPollMs } from '../common/limits.ts'
import { randomId } from '../payloads/records.ts'
import { type Leaders, mayRetry } from '../store/leaders.ts'
import type { PollSlot } from '../store/polls.ts'
import { isFinished } from './job-reader.ts'

export interface Follower {
  onEvent(event: JobEvent): void
  onFailure(error: unknown): void
}

const unsent = Number.POSITIVE_INFINITY

export class WatchSession implements Disposable {
  readonly #leaders: Leaders
  readonly #partition: number
  readonly #wantsOutput: true | undefined
  readonly #slot: PollSlot
  readonly #backoff: Backoff
  /**
   * By job id, each follower with the number of the request that added it. Responses to earlier
   * requests may be about an earlier job with that id.
   */
  readonly #followers = new Map<string, Map<Follower, number>>()
  readonly #toAdd = new Set<string>()
  readonly #toRemove = new Set<string>()
  #watcher: string
  #sequence = 0
  /** The latest request, until its response. One that only waits can be replaced. */
  #pending: { readonly isWaiting: boolean } | undefined
  #timer: Timer | undefined
  #failingSinceMs: number | undefined
  #isClosed = false

  constructor(leaders: Leaders, partition: number, wantsOutput?: true) {
    this.#wantsOutput = wantsOutput
    const { env, options } = leaders.core
    this.#leaders = leaders
    this.#partition = partition
    this.#slot = leaders.polls.take()
    this.#backoff = new Backoff(options.retry, env.random)
    this.#watcher = randomId(env.random, 16)
  }

  follow(id: string, follower: Follower): void {
    this.#followers.set(id, (this.#followers.get(id) ?? new Map()).set(follower, unsent))
    this.#toRemove.delete(id)
    this.#toAdd.add(id)
    this.#sendIn(0)
  }

  unfollow(id: string, follower: Follower): void {
    const followers = this.#followers.get(id)
    if (!followers?.delete(follower) || followers.size > 0) return
    this.#followers.delete(id)
    this.#toAdd.delete(id)
    this.#toRemove.add(id)
    this.#sendIn(0)
  }

  [Symbol.dispose](): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#slot[Symbol.dispose]()
  }

  #sendIn(delayMs: number): void {
    if (this.#isClosed) return
    this.#timer ??= this.#leaders.core.env.clock.setTimer(delayMs, () => {
      this.#timer = undefined
      this.#send()
    })
  }

  #send(): void {
    const hasChanges = this.#toAdd.size > 0 || this.#toRemove.size > 0
    if (this.#pending !== undefined && !(this.#pending.isWaiting && hasChanges)) return
    if (!hasChanges && this.#followers.size === 0) return
    const [add, remove] = [takeSome(this.#toAdd), takeSome(this.#toRemove)]
    const [watcher, sequence] = [this.#watcher, ++this.#sequence]
    for (const id of add) {
      const followers = this.#followers.get(id) ?? new Map<Follower, number>()
      for (const [follower, since] of followers) followers.set(follower, Math.min(since, sequence))
    }
    const pending = { isWaiting: !hasChanges }
    this.#pending = pending
    const body = (waitMs: number): string =>
      JSON.stringify({ op: 'watch', watcher, add, remove, wantsOutput: this.#wantsOutput, waitMs })
    const options = { lane: this.#slot.lane, waitMs: hasChanges ? 0 : longPollMs }
    this.#leaders.send<JobQueries['watch'][1]>(DescribeJobs, this.#partition, body, options).then(
      result => {
        if (watcher !== this.#watcher) return
        if (this.#pending === pending) this.#pending = undefined
        this.#onResult(result, sequence)
      },
      (error: unknown) => watcher === this.#watcher && this.#onFailure(error),
    )
  }

  #onResult({ isNew, events }: JobQueries['watch'][1], sequence: number): void {
    this.#backoff.succeeded()
    this.#failingSinceMs = undefined
    for (const event of events) {
      const followers = this.#followers.get(event.id) ?? new Map<Follower, number>()
      const told = [...followers].filter(([, since]) => since <= sequence)
      // A later request may have overtaken this one, and the leader sends each event only once.
      if (told.length < followers.size) this.#toAdd.add(event.id)
      if (isFinished(event.state)) for (const [follower] of told) followers.delete(follower)
      if (followers.size === 0 && this.#followers.delete(event.id)) this.#toAdd.delete(event.id)
      for (const [follower] of told) follower.onEvent(event)
    }
    const hasEarlier = (followers: Map<Follower, number>): boolean =>
      [...followers.values()].some(since => since < sequence)
    if (isNew && [...this.#followers.values()].some(hasEarlier)) this.#startAgain()
    this.#sendIn(0)
  }

  #onFailure(error: unknown): void {
    const nowMs = this.#leaders.core.env.clock.monotonicMs()
    this.#failingSinceMs ??= nowMs
    if (!mayRetry(error, nowMs - this.#failingSinceMs) || isHandedOver(error)) {
      const all = [...this.#followers.values()].flatMap(followers => [...followers.keys()])
      this.#followers.clear()
      this.#failingSinceMs = undefined
      for (const follower of all) follower.onFailure(error)
    }
    this.#startAgain()
    this.#sendIn(this.#backoff.failed())
  }

  #startAgain(): void {
    this.#watcher = randomId(this.#leaders.core.env.random, 16)
    this.#pending = undefined
    this.#toRemove.clear()
    this.#toAdd.clear()
    for (const [id, followers] of this.#followers) {
      this.#toAdd.add(id)
      for (const follower of followers.keys()) followers.set(follower, unsent)
    }
  }
}

function takeSome(ids: Set<string>): string[] {
  const taken: string[] = []
  for (const id of ids) {
    if (taken.length === jobLimits.items) break
    taken.push(id)
    ids.delete(id)
  }
  return taken
}
