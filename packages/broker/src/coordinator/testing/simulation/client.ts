// A simulated classic member that joins, syncs, sends heartbeats and commits. Like a real client,
// it can be paused, killed or restarted, and can keep running after it was removed from the group.

import type { ErrorName } from '@klamm/protocol/errors'
import type { JoinReply, SyncReply } from '../../group/core/types.ts'
import { assignCooperatively, assignEagerly, claim, partitionsOf } from './assignment.ts'
import type { Answered } from './coordinator.ts'
import { partitionCount, rebalanceTimeoutMs } from './settings.ts'
import type { SimulatedMember, World } from './world.ts'

interface ClientOptions {
  readonly name: string
  readonly groupId: string
  readonly groupInstanceId: string | undefined
  /** Whether the member keeps its partitions during a rebalance. */
  readonly isCooperative: boolean
  /** Whether the member, as group leader, assigns as if no member were cooperative. */
  readonly assignsEagerly: boolean
}

export class Client implements SimulatedMember {
  readonly options: ClientOptions
  memberId = ''
  generationId = -1
  owned = new Set<number>()
  /** False if the process was killed or stopped. */
  isRunning = false
  /** While paused, the client does nothing and its responses are queued. */
  isPaused = false
  readonly #world: World
  #waiting: (() => void)[] = []
  /** The number of the current attempt. Responses to earlier attempts are ignored. */
  #attempt = 0
  /** Whether the member has received its assignment. */
  #isStable = false
  /** The number of times that the client has been started. */
  #life = 0

  constructor(options: ClientOptions, world: World) {
    this.options = options
    this.#world = world
  }

  get name(): string {
    return `${this.options.name}/${this.memberId}`
  }

  start(): void {
    this.isRunning = true
    this.isPaused = false
    this.#waiting = []
    this.#life += 1
    this.#join()
    this.#every(1_000, () => this.#heartbeat())
    this.#every(1_500, () => this.#commit())
  }

  /** Simulates a crash: the client loses its state and does not send LeaveGroup. */
  kill(): void {
    this.isRunning = false
    this.#attempt += 1
    this.memberId = ''
    this.#lose()
  }

  /** Revokes its partitions, leaves the group and stops. */
  stop(): void {
    if (!this.isRunning) return
    this.owned.clear()
    this.#world.leave(this)
    this.kill()
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
    const waiting = this.#waiting
    this.#waiting = []
    for (const run of waiting) run()
  }

  /** Calls `run` once the client is not paused, unless a newer attempt has started. */
  #then(attempt: number, run: () => void): void {
    const check = () => {
      if (!this.isRunning || attempt !== this.#attempt) return
      if (this.isPaused) this.#waiting.push(check)
      else run()
    }
    check()
  }

  #every(periodMs: number, run: () => void): void {
    const life = this.#life
    const loop = () => {
      if (!this.isRunning || life !== this.#life) return
      if (this.isPaused) this.#waiting.push(loop)
      else {
        run()
        this.#world.coordinator.after(periodMs + this.#world.coordinator.random.below(200), loop)
      }
    }
    this.#world.coordinator.after(this.#world.coordinator.random.below(periodMs), loop)
  }

  #join(): void {
    this.#attempt += 1
    const attempt = this.#attempt
    this.#isStable = false
    // An eager consumer revokes all partitions before joining; a cooperative one reports them.
    if (!this.options.isCooperative) this.owned.clear()
    const metadata = claim(Math.max(this.generationId, 0), this.owned)
    this.#world.join(this, metadata, answer => {
      this.#then(attempt, () => this.#joined(answer))
    })
    this.#retryAfter(attempt, rebalanceTimeoutMs + 5_000)
  }

  #joined({ reply, error }: Answered<JoinReply>): void {
    switch (error ?? reply?.error) {
      case 'NONE': {
        this.memberId = reply?.memberId ?? ''
        this.generationId = reply?.generationId ?? -1
        this.#sync(reply)
        break
      }
      case 'MEMBER_ID_REQUIRED':
        this.memberId = reply?.memberId ?? ''
        this.#join()
        break
      case 'UNKNOWN_MEMBER_ID':
        this.memberId = ''
        this.#lose()
        this.#join()
        break
      case 'FENCED_INSTANCE_ID':
        this.kill()
        break
      default:
        this.#joinSoon()
    }
  }

  #sync(joined: JoinReply | undefined): void {
    const assign = this.options.assignsEagerly ? assignEagerly : assignCooperatively
    const isAssigning = joined !== undefined && joined.members.length > 0 && !joined.skipAssignment
    const assignments = isAssigning ? assign(joined.members, partitionCount) : new Map()
    const attempt = this.#attempt
    this.#world.sync(this, assignments, answer => {
      this.#then(attempt, () => this.#synced(answer))
    })
    this.#retryAfter(attempt, 30_000)
  }

  #synced({ reply, error }: Answered<SyncReply>): void {
    switch (error ?? reply?.error) {
      case 'NONE': {
        this.#attempt += 1
        this.#isStable = true
        const assigned = new Set(partitionsOf(reply?.assignment ?? new Uint8Array(0)))
        const mustTellThatRevoked = !this.owned.isSubsetOf(assigned)
        this.owned = assigned
        this.#world.taken(this)
        if (mustTellThatRevoked) this.#joinSoon()
        break
      }
      case 'UNKNOWN_MEMBER_ID':
        this.memberId = ''
        this.#lose()
        this.#join()
        break
      case 'ILLEGAL_GENERATION':
        this.#lose()
        this.#join()
        break
      case 'FENCED_INSTANCE_ID':
        this.kill()
        break
      default:
        this.#joinSoon()
    }
  }

  #heartbeat(): void {
    if (!this.#isStable) return
    const attempt = this.#attempt
    this.#world.heartbeat(this, answer => {
      this.#then(attempt, () => this.#beat(answer.error ?? answer.reply))
    })
  }

  #beat(error: ErrorName): void {
    switch (error) {
      case 'REBALANCE_IN_PROGRESS':
        this.#join()
        break
      case 'UNKNOWN_MEMBER_ID':
        this.memberId = ''
        this.#lose()
        this.#join()
        break
      case 'ILLEGAL_GENERATION':
        this.#lose()
        this.#join()
        break
      case 'FENCED_INSTANCE_ID':
        this.kill()
        break
      default:
    }
  }

  #commit(): void {
    if (this.owned.size === 0) return
    this.#world.commit(this)
  }

  #lose(): void {
    this.generationId = -1
    this.owned.clear()
  }

  #joinSoon(): void {
    this.#attempt += 1
    const attempt = this.#attempt
    this.#world.coordinator.after(100, () => this.#then(attempt, () => this.#join()))
  }

  /** Rejoins after `delayMs` if `attempt` is still the current attempt. */
  #retryAfter(attempt: number, delayMs: number): void {
    this.#world.coordinator.after(delayMs, () => {
      this.#then(attempt, () => this.#join())
    })
  }
}
