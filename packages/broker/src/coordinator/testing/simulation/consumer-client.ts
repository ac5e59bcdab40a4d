// A simulated member that uses the consumer protocol (KIP-848) like the Java client: it sends only
// changed fields, takes time to revoke partitions, and sends all fields after an error. It can be
// paused, killed, restarted, or stuck in a revocation.

import type { TopicPartitions } from '../../group/core/consumer/partitions.ts'
import type {
  ConsumerHeartbeatReply,
  ConsumerHeartbeatRequest,
} from '../../group/core/consumer/types.ts'
import { demand } from './checkers.ts'
import type { Answered } from './coordinator.ts'
import { rebalanceTimeoutMs } from './settings.ts'
import type { SimulatedMember, World } from './world.ts'

export interface ConsumerClientOptions {
  readonly name: string
  readonly groupId: string
  readonly groupInstanceId: string | undefined
  /** The client picks one of these subscriptions at each start and in `resubscribe`. */
  readonly subscriptions: readonly Pick<ConsumerHeartbeatRequest, 'topics' | 'pattern'>[]
  readonly assignor: string | undefined
}

/** Numbers the partitions: those of topic `t` from 0, those of topic id `uN` from 100 * N. */
export function numbersOf(list: readonly TopicPartitions[]): number[] {
  return list.flatMap(({ topicId, partitions }) => {
    return partitions.map(partition => 100 * Number(topicId.slice(1)) + partition)
  })
}

function partitionsOf(numbers: Iterable<number>): TopicPartitions[] {
  return [...numbers].map(number => ({
    topicId: number < 100 ? 't' : `u${Math.floor(number / 100)}`,
    partitions: [number % 100],
  }))
}

export class ConsumerClient implements SimulatedMember {
  readonly options: ConsumerClientOptions
  memberId = ''
  generationId = 0
  owned = new Set<number>()
  isRunning = false
  /** A stuck member keeps sending heartbeats, but revokes no partition until it is fenced. */
  isStuck = false
  readonly #world: World
  #subscription: ConsumerClientOptions['subscriptions'][number] | undefined
  /** The latest assignment from the coordinator. */
  #target = new Set<number>()
  #changed = { all: true, subscription: false, owned: false }
  #isPaused = false
  #waiting: (() => void)[] = []
  /** The number of the latest heartbeat. Responses to earlier heartbeats are discarded. */
  #attempt = 0
  /** The number of times that the member has revoked partitions. */
  #revocations = 0

  constructor(options: ConsumerClientOptions, world: World) {
    this.options = options
    this.#world = world
  }

  get name(): string {
    return this.memberId
  }

  /** Whether the member subscribes to topic `u`, by name or by pattern. */
  get wantsU(): boolean {
    return this.#subscription?.topics?.length !== 1
  }

  start(): void {
    const { coordinator } = this.#world
    this.isRunning = true
    this.#isPaused = false
    this.#waiting = []
    this.memberId = `${this.options.name}-${coordinator.nextId()}`
    this.resubscribe()
    this.#lose()
    this.#heartbeat()
  }

  kill(): void {
    this.isRunning = false
    this.#attempt += 1
    this.#lose()
  }

  stop(): void {
    if (!this.isRunning) return
    this.kill()
    const { groupId, groupInstanceId: instanceId } = this.options
    const { memberId } = this
    const memberEpoch = instanceId === undefined ? -1 : -2
    this.#world.coordinator.send<ConsumerHeartbeatReply>({
      connection: this,
      ask: shard => shard.consumerHeartbeat({ groupId, memberId, memberEpoch, instanceId }),
      seen: ({ reply }) => {
        const isGone = reply?.memberEpoch === -1 || reply?.error === 'UNKNOWN_MEMBER_ID'
        if (isGone) this.#world.left(groupId, memberId)
      },
    })
  }

  resubscribe(): void {
    this.#subscription = this.#world.coordinator.random.pick(this.options.subscriptions)
    this.#changed.subscription = true
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    for (const run of this.#waiting.splice(0)) run()
  }

  /** Runs `run` once the client is not paused, unless it has sent another heartbeat by then. */
  #step(run: () => void): () => void {
    const attempt = this.#attempt
    const step = () => {
      if (!this.isRunning || attempt !== this.#attempt) return
      if (this.#isPaused) this.#waiting.push(step)
      else run()
    }
    return step
  }

  #heartbeat(): void {
    const { coordinator } = this.#world
    const { groupId, groupInstanceId: instanceId, assignor } = this.options
    const { all, subscription, owned } = this.#changed
    const request = {
      groupId,
      instanceId,
      memberId: this.memberId,
      memberEpoch: this.generationId,
      ...(all ? { rebalanceTimeoutMs, assignor } : {}),
      ...(all || subscription ? this.#subscription : {}),
      ...(all || owned ? { owned: partitionsOf(this.owned) } : {}),
    }
    this.#changed = { all: false, subscription: false, owned: false }
    this.#attempt += 1
    const attempt = this.#attempt
    coordinator.send<ConsumerHeartbeatReply>({
      connection: this,
      ask: shard => shard.consumerHeartbeat(request),
      done: answer => {
        if (attempt === this.#attempt) this.#step(() => this.#answered(answer))()
      },
    })
    coordinator.after(
      2_500,
      this.#step(() => this.#answered({ error: 'REQUEST_TIMED_OUT', reply: undefined })),
    )
    if (coordinator.random.chance(0.5)) this.#commit()
  }

  #answered({ reply, error }: Answered<ConsumerHeartbeatReply>): void {
    const { coordinator } = this.#world
    const name = error ?? reply?.error
    this.#attempt += 1
    if (name === 'FENCED_INSTANCE_ID') {
      this.kill()
      return
    }
    if (name === 'NONE' && reply !== undefined) {
      this.generationId = reply.memberEpoch
      if (reply.assignment !== undefined) this.#target = new Set(numbersOf(reply.assignment))
      const delayMs = this.#reconcile() ?? reply.heartbeatIntervalMs
      coordinator.after(
        delayMs,
        this.#step(() => this.#heartbeat()),
      )
      return
    }
    const isFenced = ['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'GROUP_ID_NOT_FOUND']
    if (isFenced.includes(`${name}`)) this.#lose()
    this.#changed.all = true
    coordinator.after(
      200,
      this.#step(() => this.#heartbeat()),
    )
  }

  /**
   * Adopts the target assignment, unless a revocation is delayed. Returns the delay before the
   * change is confirmed, or undefined if nothing changed.
   */
  #reconcile(): number | undefined {
    const { random, isFaulty } = this.#world.coordinator
    const isRevoking = [...this.owned].some(partition => !this.#target.has(partition))
    if (!isRevoking && this.owned.size === this.#target.size) return undefined
    if (isRevoking && (this.isStuck || (isFaulty && random.chance(0.4)))) return undefined
    if (isRevoking) this.#revocations += 1
    this.owned = new Set(this.#target)
    this.#changed.owned = true
    this.#world.taken(this)
    return 0
  }

  #commit(): void {
    const partitions = [...this.owned].filter(partition => partition < 100)
    if (partitions.length === 0) return
    const { groupId, groupInstanceId } = this.options
    const { memberId, generationId } = this
    const revocations = this.#revocations
    const who = { groupId, groupInstanceId, memberId, generationId }
    this.#world.commits.commit(who, partitions, error => {
      demand(error !== 'STALE_MEMBER_EPOCH' || revocations !== this.#revocations, 'GRP-4', () => {
        return `${memberId} has held ${partitions} since epoch ${generationId} but may not commit`
      })
    })
  }

  #lose(): void {
    this.generationId = 0
    this.owned = new Set()
    this.#target = new Set()
    this.#revocations += 1
    this.#changed.all = true
    this.isStuck = false
  }
}
