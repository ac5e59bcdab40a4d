// Drives a member of a KIP-848 group one input at a time, and checks the requests that it sends and
// the actions that it requests from its consumer.

import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { partitionsText } from '../../assignors/partitions.ts'
import type { GroupFailure } from '../../core/error-actions.ts'
import { ConsumerMembership } from './consumer-membership.ts'
import type { ConsumerEffect } from './effects.ts'

type Ids = Record<string, string | undefined>

/** Each method gives the member one input and returns its effects as text. */
class Bench {
  readonly membership: ConsumerMembership
  nowMs = 0
  #heartbeat = { token: 0, sentAtMs: 0 }
  #revokeToken = 0

  constructor(groupInstanceId?: string) {
    const retry = { initialMs: 100, maxMs: 1_000 }
    const options = { memberId: 'm', groupInstanceId, assignor: undefined, retry }
    this.membership = new ConsumerMembership(options, seededRandom(1))
  }

  /** A member in epoch 1 that owns and has acknowledged t-0 and t-1. */
  static stable(groupInstanceId?: string): Bench {
    const bench = new Bench(groupInstanceId)
    bench.start({ t: 'T' })
    bench.respond(1, { T: [0, 1] })
    bench.respond(1)
    return bench
  }

  start(topics: Ids): string[] {
    this.membership.start(new Map(Object.entries(topics)), this.nowMs)
    return this.take()
  }

  subscribe(topics: Ids): string[] {
    this.membership.subscribe(new Map(Object.entries(topics)), this.nowMs)
    return this.take()
  }

  respond(memberEpoch: number, assigned?: Record<string, number[]>, intervalMs = 5_000): string[] {
    const { token, sentAtMs } = this.#heartbeat
    const assignment = assigned === undefined ? null : byId(assigned)
    const result = { memberEpoch, heartbeatIntervalMs: intervalMs, assignment, sentAtMs }
    this.membership.onHeartbeatResponse(token, { error: 'NONE', ...result }, this.nowMs)
    return this.take()
  }

  fail(error: GroupFailure): string[] {
    this.membership.onHeartbeatResponse(this.#heartbeat.token, { error }, this.nowMs)
    return this.take()
  }

  revoked(): string[] {
    this.membership.revoked(this.#revokeToken, this.nowMs)
    return this.take()
  }

  /** Advances to the next deadline. */
  next(): string[] {
    this.nowMs = this.membership.nextDeadlineMs() ?? Number.NaN
    this.membership.tick(this.nowMs)
    return this.take()
  }

  take(): string[] {
    return this.membership.takeEffects().flatMap(effect => this.#text(effect) ?? [])
  }

  #text(effect: ConsumerEffect): string | undefined {
    switch (effect.kind) {
      case 'heartbeat': {
        this.#heartbeat = { token: effect.token, sentAtMs: this.nowMs }
        const { memberEpoch, topics, owned } = effect.request
        const ownedText = owned?.map(each => `${each.topicId}:${each.partitions}`).join(' ')
        const parts = [topics && `topics(${topics})`, owned && `owned(${ownedText})`]
        return ['heartbeat', memberEpoch, ...parts.filter(part => part !== null)].join(' ')
      }
      case 'revoke':
        this.#revokeToken = effect.token
        return `revoke ${partitionsText(effect.partitions)}`
      case 'lose':
        return `lose ${partitionsText(effect.partitions)}`
      case 'assigned':
        return `add ${partitionsText(effect.added)}`
      case 'leave':
        return `leave ${effect.request.memberEpoch}`
      case 'failed':
        return `failed ${effect.error}`
      case 'acknowledged':
        return undefined
      default:
        return effect.kind
    }
  }
}

function byId(partitions: Record<string, number[]>) {
  return Object.entries(partitions).map(([topicId, partitions]) => ({ topicId, partitions }))
}

test('a member joins, acknowledges its assignment immediately, and then sends only its epoch', () => {
  const bench = new Bench()
  expect(bench.start({ t: 'T' })).toEqual(['heartbeat 0 topics(t) owned()'])
  expect(bench.membership.commitIdentity).toBeUndefined()
  expect(bench.respond(1, { T: [1, 0] })).toEqual(['add t-0 t-1', 'heartbeat 1 owned(T:0,1)'])
  expect(bench.respond(1, { T: [0, 1] })).toEqual([])
  expect([bench.next(), bench.nowMs]).toEqual([['heartbeat 1'], 5_000])
  expect(bench.respond(2)).toEqual([])
  expect(bench.membership.commitIdentity).toEqual({ memberId: 'm', generationId: 2 })
})

test('acknowledges a revocation and adds new partitions only once revoking has finished', () => {
  const bench = Bench.stable()
  bench.next()
  expect(bench.respond(1, { T: [0, 2] })).toEqual(['revoke t-1'])
  expect(bench.membership.commitIdentity?.generationId).toBe(1)
  expect(bench.next()).toEqual(['heartbeat 1 owned(T:0,1)'])
  expect(bench.respond(1)).toEqual([])
  expect(bench.membership.state).toBe('reconciling')
  expect(bench.revoked()).toEqual(['add t-2', 'heartbeat 1 owned(T:0,2)'])
  expect(bench.membership.state).toBe('stable')
})

test('a partition that is reassigned while it is being revoked is revoked first', () => {
  const bench = Bench.stable()
  bench.next()
  bench.respond(1, { T: [0] })
  bench.next()
  expect(bench.respond(1, { T: [0, 1] })).toEqual([])
  expect(bench.revoked()).toEqual(['add t-1', 'heartbeat 1 owned(T:0,1)'])
})

test('resolves an unknown topic id, and adds its partitions after the heartbeat in flight', () => {
  const bench = new Bench()
  bench.start({ t: 'T', u: undefined })
  expect(bench.respond(1, { T: [0], U: [0] })).toEqual([
    'refreshMetadata',
    'add t-0',
    'heartbeat 1 owned(T:0)',
  ])
  // The heartbeat in flight does not list u-0, so the coordinator may reassign that partition.
  expect(bench.subscribe({ t: 'T', u: 'U' })).toEqual([])
  expect(bench.fail('LOST')).toEqual(['forgetCoordinator'])
  expect(bench.subscribe({ t: 'T', u: 'U' })).toEqual([])
  expect(bench.next()).toEqual(['heartbeat 1 topics(t,u) owned(T:0)'])
  expect(bench.respond(1, { T: [0], U: [0] })).toEqual(['add u-0', 'heartbeat 1 owned(T:0 U:0)'])
})

test('acknowledges the removal of a partition that the member never added', () => {
  const bench = new Bench()
  bench.start({ u: undefined })
  bench.respond(1, { U: [0] })
  bench.respond(1)
  bench.next()
  expect(bench.respond(1, {})).toEqual(['heartbeat 1 owned()'])
})

test('unsubscribing revokes immediately, and the member reconciles until the response', () => {
  const bench = Bench.stable()
  expect(bench.subscribe({ u: 'U' })).toEqual(['revoke t-0 t-1', 'heartbeat 1 topics(u)'])
  expect(bench.revoked()).toEqual(['add none'])
  expect(bench.membership.state).toBe('reconciling')
  expect(bench.respond(1, {})).toEqual(['heartbeat 1 owned()'])
  expect(bench.respond(2, { U: [0] })).toEqual(['add u-0', 'heartbeat 2 owned(U:0)'])
})

test('the partitions of a re-created topic are lost; those of an unknown topic are kept', () => {
  const bench = Bench.stable()
  expect(bench.subscribe({ t: undefined })).toEqual([])
  expect(bench.subscribe({ t: 'T2' })).toEqual(['lose t-0 t-1', 'heartbeat 1 owned()'])
  expect(bench.respond(2, { T2: [1] })).toEqual(['add t-1', 'heartbeat 2 owned(T2:1)'])
})

test.each(['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'GROUP_ID_NOT_FOUND'] as const)(
  'after %s a member loses its partitions, including those being revoked, and rejoins',
  error => {
    const bench = Bench.stable()
    bench.next()
    bench.respond(1, { T: [0] })
    bench.next()
    expect(bench.fail(error)).toEqual(['lose t-0 t-1', 'heartbeat 0 topics(t) owned()'])
    expect(bench.membership.commitIdentity).toBeUndefined()
    expect(bench.respond(5, { T: [1] })).toEqual(['add t-1', 'heartbeat 5 owned(T:1)'])
    // The earlier revocation must not remove t-1.
    expect([bench.revoked(), bench.respond(5)]).toEqual([[], []])
  },
)

test.each([
  [5_000, 45_000],
  [500, 4_500],
  [10_000, 45_000],
  [30_000, 90_000],
])('with an interval of %i ms, delivery is suspended after %i ms', (intervalMs, sessionMs) => {
  const bench = new Bench()
  bench.start({ t: 'T' })
  bench.respond(1, { T: [0] }, intervalMs)
  expect([...bench.next(), ...(bench.nowMs < sessionMs ? bench.next() : [])]).toEqual([
    'stalled',
    'suspend',
  ])
  expect(bench.nowMs).toBe(sessionMs)
  bench.fail('LOST')
  bench.next()
  expect(bench.respond(1)).toEqual(['resume'])
})

test('a shorter interval speeds up heartbeats without shortening the assumed session timeout', () => {
  const bench = Bench.stable()
  bench.next()
  bench.respond(1, undefined, 500)
  expect([bench.next(), bench.nowMs]).toEqual([['heartbeat 1'], 5_500])
  expect(bench.membership.sessionTimeoutMs).toBe(45_000)
})

test('a stale commit causes one early heartbeat, unless the epoch has changed since', () => {
  const bench = Bench.stable()
  const rejected = (generationId: number): string[] => {
    bench.membership.onCommitFailed({ memberId: 'm', generationId }, 'STALE_MEMBER_EPOCH', 0)
    return bench.take()
  }
  expect([rejected(1), rejected(1)]).toEqual([['heartbeat 1'], []])
  bench.respond(2)
  expect(rejected(1)).toEqual([])
})

test('a static member retries UNRELEASED_INSTANCE_ID past a session timeout, then fails', () => {
  const bench = new Bench('i')
  bench.start({ t: 'T' })
  expect(bench.fail('UNRELEASED_INSTANCE_ID')).toEqual(['instanceIdInUse'])
  let effects: string[] = []
  while (effects.length === 0) {
    while (bench.next().length === 0);
    effects = bench.fail('UNRELEASED_INSTANCE_ID')
  }
  expect([effects, Math.floor(bench.nowMs / 5_000)]).toEqual([
    ['failed UNRELEASED_INSTANCE_ID'],
    13,
  ])
  expect(bench.membership.nextDeadlineMs()).toBeUndefined()
})

test.each([
  [undefined, 'leave -1'],
  ['i', 'leave -2'],
])('a member with instance id %s sends %s, and ignores a late response', (instanceId, leave) => {
  const bench = Bench.stable(instanceId)
  bench.next()
  bench.membership.leave()
  expect(bench.take()).toEqual([leave])
  expect(bench.respond(2, { T: [3] })).toEqual([])
  expect(bench.membership.onLeaveResponse('NOT_COORDINATOR')).toBe(false)
  expect(bench.membership.onLeaveResponse('NONE')).toBe(true)
  expect(bench.membership.state).toBe('left')
})

test('a member that has failed leaves, unless it never joined or was replaced', () => {
  const joining = new Bench()
  joining.start({ t: 'T' })
  const cases = [
    [Bench.stable(), 'TOPIC_AUTHORIZATION_FAILED', ['leave -1']],
    [Bench.stable('i'), 'TOPIC_AUTHORIZATION_FAILED', ['leave -2']],
    [Bench.stable('i'), 'FENCED_INSTANCE_ID', []],
    [joining, 'UNSUPPORTED_ASSIGNOR', []],
  ] as const
  for (const [bench, error, effects] of cases) {
    if (bench !== joining) bench.next()
    expect(bench.fail(error)).toContain(`failed ${error}`)
    bench.membership.leave()
    expect(bench.take()).toEqual(effects)
  }
})

test('the assignment is complete when it is the current target and no topic is missing', () => {
  const isComplete = (assignmentEpoch: number, target: Record<string, number[]>, u?: string) => {
    const bench = Bench.stable()
    bench.subscribe({ t: 'T', u })
    const members = [{ memberId: 'm', targetAssignment: { topicPartitions: byId(target) } }]
    return bench.membership.onDescribeResponse({ groupEpoch: 2, assignmentEpoch, members }, 0)
  }
  expect(isComplete(2, { T: [0, 1] })).toBe(true)
  expect(isComplete(1, { T: [0, 1] })).toBe(false)
  expect(isComplete(2, { T: [0, 1, 2] })).toBe(false)
  expect(isComplete(2, { T: [0, 1] }, 'U')).toBe(false)
})
