// Finds what is stuck and the queues whose jobs die, and says what it could not judge.

import { KafkaError } from '@klamm/client'
import { queueNameOf } from '@klamm/client/internal'
import { subscriptionProblems } from '@klamm/inspect/health/subscriptions'
import { counted } from '@klamm/inspect/state/core/counts'
import { orError } from '@klamm/inspect/state/or-error'
import { readSubscriptions } from '@klamm/inspect/state/subscriptions'
import type { StuckReason } from '@klamm/protocol/job-holds'
import type { Attention, Findings, GroupFinding, QueueFinding } from '../../api/attention.ts'
import type { CallOptions, UserContext } from '../context.ts'
import { allGroups, sweepGroups } from '../groups/group-sweep.ts'
import { stuckAfterMs } from '../groups/progress.ts'
import { subscriptionGroups } from '../groups/subscription-groups.ts'
import { allQueues, type SweptQueue, sweepQueues } from '../queue-sweep.ts'

/** The overview is polled, so each request reads only briefly. */
const budgetMs = 1_000

const maxItems = 10

/** A job that died or failed within this many ms is a current problem. */
const recentMs = 15 * 60_000

const groupKinds: readonly GroupFinding['kind'][] = ['stuck', 'uncommitted', 'stopped']
const queueKinds: readonly QueueFinding['kind'][] = [
  'stuck',
  'dying',
  'overdue',
  'subscription',
  'no-workers',
  'too-new',
  'failing',
  'warning',
  'dead',
]

const stuckKinds: Partial<Record<StuckReason, QueueFinding['kind']>> = {
  no_workers: 'no-workers',
  version: 'too-new',
}

export function attentionOf(user: UserContext): Promise<Attention> {
  return user.cached('attention', 1_000, async call => {
    const [groups, queues] = await Promise.all([
      orUnchecked('groups', groupFindings(user, call)),
      orUnchecked('queues', queueFindings(user, call)),
    ])
    return { groups, queues }
  })
}

async function orUnchecked<T>(what: string, work: Promise<Findings<T>>): Promise<Findings<T>> {
  const found = await orError(work)
  if (!KafkaError.is(found)) return found
  return { items: [], total: 0, checked: 0, unchecked: [`all ${what}: ${found.message}`] }
}

async function groupFindings(
  user: UserContext,
  call: CallOptions,
): Promise<Findings<GroupFinding>> {
  const [all, queues] = await Promise.all([allGroups(user), allQueues(user)])
  const isQueue = new Set(queues)
  const subscriptions = await subscriptionGroups(user, all)
  const groups = all.filter(
    ({ groupId, groupType }) =>
      !subscriptions.has(groupId) &&
      (groupType.toLowerCase() !== 'share' || !isQueue.has(queueNameOf(groupId))),
  )
  const sweep = await sweepGroups(user, groups, { budgetMs }, call)
  const tally = new Tally<GroupFinding>('group')
  for (const { groupId } of groups) {
    const swept = sweep.get(groupId)
    const verdict = swept?.summary.verdict
    if (swept === undefined) tally.skip(groupId, 'not read yet')
    else if (verdict === undefined) tally.skip(groupId, 'whose lag could not be read')
    else if (verdict === 'watching') {
      tally.skip(groupId, `with lag, watched for less than ${stuckAfterMs / 1000} s`)
    } else tally.add(verdict === 'ok' ? undefined : { groupId, ...verdict })
  }
  const rank = ({ kind }: GroupFinding): number => groupKinds.indexOf(kind)
  return tally.result((a, b) => rank(a) - rank(b) || b.lag - a.lag)
}

async function queueFindings(
  user: UserContext,
  call: CallOptions,
): Promise<Findings<QueueFinding>> {
  const names = await allQueues(user)
  const [sweep, subscriptions] = await Promise.all([
    sweepQueues(user, names, budgetMs, call),
    subscriptionFindings(user, names),
  ])
  const tally = new Tally<QueueFinding>('queue')
  for (const name of names) {
    const swept = sweep.get(name)
    const own = swept && findingOf(swept, user.clock.wallMs())
    const finding = swept && withWarnings(swept, own, subscriptions.get(name))
    if (swept === undefined) tally.skip(name, 'not read yet')
    else if (finding === undefined && (swept.summary.error !== null || subscriptions.has(name))) {
      tally.skip(name, 'that could not be read')
    } else tally.add(finding)
    if (KafkaError.is(swept?.lastDeath)) {
      tally.skip(name, 'whose dead jobs could not be read, and may be recent')
    }
  }
  const rank = ({ kind, stuck }: QueueFinding): number =>
    queueKinds.indexOf(kind === 'dying' && stuck !== undefined ? 'stuck' : kind)
  return tally.result((a, b) => rank(a) - rank(b) || b.dead - a.dead || b.waiting - a.waiting)
}

/** The most urgent finding of a queue must not hide its other problems. */
function withWarnings(
  { summary: { name, counts, warnings = [] } }: SweptQueue,
  own: QueueFinding | undefined,
  subscription: QueueFinding | undefined,
): QueueFinding | undefined {
  const problems = [...warnings, ...(subscription?.problems ?? [])]
  if (problems.length === 0) return own
  if (own !== undefined && own.kind !== 'dead') return { ...own, problems }
  const { dead = 0, waiting = 0 } = counts ?? {}
  return { name, kind: 'warning', dead, waiting, last: null, ...subscription, problems }
}

/** The problems that a subscription's queue does not show. Undefined if they could not be read. */
async function subscriptionFindings(
  user: UserContext,
  names: readonly string[],
): Promise<Map<string, QueueFinding | undefined>> {
  const findings = new Map<string, QueueFinding | undefined>()
  if (!names.some(name => name.includes(':'))) return findings
  for (const state of await user.cached('subscriptions', 10_000, () =>
    readSubscriptions(user.core),
  )) {
    const { queue: name, deadLetters: dead = 0, lag: waiting = 0 } = state
    const facts = { missed: 0, isFull: false, ...state }
    const problems = subscriptionProblems(facts, user.clock.wallMs())
    if (state.error !== undefined) findings.set(name, undefined)
    else if (problems.length > 0)
      findings.set(name, { name, kind: 'subscription', problems, dead, waiting, last: null })
  }
  return findings
}

export function findingOf(queue: SweptQueue, nowMs: number): QueueFinding | undefined {
  const { summary, lastFailure } = queue
  const { name, counts, stuck, overdue } = summary
  if (counts === null) return undefined
  const last = (!KafkaError.is(queue.lastDeath) && queue.lastDeath) || null
  const base = { name, dead: counts.dead, waiting: counts.waiting, stuck, overdue }
  if (last !== null && nowMs - last.at <= recentMs) return { ...base, kind: 'dying', last }
  if (stuck !== undefined) {
    return { ...base, kind: stuckKinds[stuck.reason] ?? 'stuck', waiting: stuck.jobs, last: null }
  }
  if (overdue !== undefined) return { ...base, kind: 'overdue', last: null }
  if (lastFailure !== undefined && nowMs - lastFailure.at <= recentMs) {
    const isInSteps = counts.delayed === 0 || undefined
    return { ...base, kind: 'failing', isInSteps, last: lastFailure }
  }
  return counts.dead > 0 ? { ...base, kind: 'dead', last } : undefined
}

class Tally<T> {
  readonly #noun: string
  readonly #found: T[] = []
  readonly #skipped = new Map<string, string[]>()
  #checked = 0

  constructor(noun: string) {
    this.#noun = noun
  }

  add(finding: T | undefined): void {
    this.#checked += 1
    if (finding !== undefined) this.#found.push(finding)
  }

  skip(name: string, why: string): void {
    if (this.#skipped.get(why)?.push(name) === undefined) this.#skipped.set(why, [name])
  }

  result(order: (a: T, b: T) => number): Findings<T> {
    const unchecked = [...this.#skipped].map(([why, names]) => {
      const examples = names.slice(0, 3).map(name => name.slice(0, 60))
      const more = names.length > examples.length ? ', …' : ''
      return `${counted(names.length, this.#noun)} ${why} (${examples.join(', ')}${more})`
    })
    const items = this.#found.sort(order).slice(0, maxItems)
    return { items, total: this.#found.length, checked: this.#checked, unchecked }
  }
}
