// Recovers a Klamm cluster that has lost its metadata quorum, from a broker that still runs.

import { RecoverQuorum, type RecoverQuorumResponse } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { Target } from '../network/brokers.ts'
import { checkNonNegativeInteger, mustBe, positiveMs } from '../option-checks.ts'
import { isItemError, throwIfFailed } from './results.ts'
import { type AdminCallOptions, type Deadline, settleOne } from './retry-loop.ts'
import { doubtsAbout, ranked } from './survivor-choice.ts'

/** What a recovery keeps and gives up, as `Admin.describeRecovery` reports it. */
export interface RecoveryPlan {
  /** Pass this as `confirm` to `Admin.recoverQuorum`, to carry out exactly this plan. */
  readonly id: string
  /** The broker whose disk the cluster continues from. */
  readonly brokerId: number
  /** That broker's peer address. */
  readonly address: string
  /** The other brokers. None of them can join again with its present data. */
  readonly givenUp: readonly {
    readonly brokerId: number
    /** Its last known peer address. */
    readonly address: string | undefined
    readonly isVoter: boolean
    /** Why it does not respond. Undefined if it is running. */
    readonly problem: string | undefined
  }[]
  /** The number of partitions. Those that are not in `losses` were in sync at `lastContactMs`. */
  readonly partitionCount: number
  /** The partitions of which the broker may lack acknowledged records. */
  readonly losses: readonly {
    readonly topic: string
    /** `missing`: it has no record. `behind`: it was not in sync. `corrupt`: it is unreadable. */
    readonly copy: 'missing' | 'behind' | 'corrupt'
    readonly partitions: readonly number[]
  }[]
  /** The queues whose jobs may be lost or run again because of `losses`. */
  readonly queues: readonly string[]
  /**
   * Whether the others could have accepted writes without this broker, which `losses` cannot list.
   * Health then reports the recovery until `klamm cluster accept-loss`.
   */
  readonly mayLackWrites?: boolean
  /** When the broker last had contact with a quorum, in ms since the epoch. Absent if unknown. */
  readonly lastContactMs?: number
  /** How the newest restore point compares with the broker's disk. */
  readonly backup?: {
    /** `newer`: a restore has changes that the disk lacks. `unknown`: it could not be read. */
    readonly state: 'newer' | 'notNewer' | 'none' | 'unknown'
    /** The time of that point, in ms since the epoch. */
    readonly pointMs?: number
  }
  /** Sentences that the operator should read before confirming. */
  readonly warnings: readonly string[]
}

/** Options of `Admin.describeRecovery`. */
export interface DescribeRecoveryOptions extends AdminCallOptions {
  /** The broker to continue from. Default: the running broker that would lose the least. */
  readonly brokerId?: number | undefined
}

/** Options of `Admin.recoverQuorum`. Its `timeoutMs` is five minutes by default. */
export interface RecoverQuorumOptions extends DescribeRecoveryOptions {
  /**
   * Confirms that the other voters are gone for good, which no broker can know. Either the `id` of
   * the plan that you have read, or `true` to accept any loss.
   */
  readonly confirm: string | true
}

interface Survivor extends RecoverQuorumResponse {
  readonly target: Target
}

const name = 'recovering the quorum'

/** The broker reads the header of every stored batch. */
const defaultRecoveryMs = 300_000

/** A broker may first wait for an election, and then for silent peers, in ms. */
const responseMs = 25_000

/** How long a broker that may be gone has to accept a connection, in ms. */
const connectMs = 3_000

export async function describeRecovery(
  core: ClientCore,
  options: DescribeRecoveryOptions = {},
): Promise<RecoveryPlan> {
  const survivors = await findSurvivors(core, options)
  return planOf(choose(survivors, options.brokerId), survivors)
}

export async function recoverQuorum(
  core: ClientCore,
  options: RecoverQuorumOptions,
): Promise<RecoveryPlan> {
  const { confirm, brokerId, signal } = options ?? {}
  if (confirm !== true && (typeof confirm !== 'string' || confirm === ''))
    throw mustBe('confirm', 'true, or the id of a plan from describeRecovery', confirm)
  const { clock } = core.env
  const endMs = clock.monotonicMs() + positiveMs('timeoutMs', options.timeoutMs, defaultRecoveryMs)
  const survivors = await findSurvivors(core, options)
  const planned = survivors.find(({ planId }) => planId === confirm)
  const chosen = choose(survivors, brokerId ?? planned?.brokerId)
  if (confirm !== true && confirm !== chosen.planId) throw refusal(outdated)
  // A caller that has read no plan must not lose records that another running broker may have.
  const [doubt] = confirm === true && brokerId === undefined ? doubtsAbout(chosen, survivors) : []
  if (doubt !== undefined) throw refusal(`${doubt} Choose a broker with brokerId or --broker-id`)
  await carryOut(core, chosen, { signal, timeoutMs: Math.max(1, endMs - clock.monotonicMs()) })
  return planOf(chosen, survivors)
}

const outdated = 'the confirmed plan is not the current one; read the plan again'

/** Asks any broker, and then all that it names. Rejects if one knows of a quorum. */
async function findSurvivors(
  core: ClientCore,
  options: DescribeRecoveryOptions,
): Promise<Survivor[]> {
  if (options.brokerId !== undefined) checkNonNegativeInteger('brokerId', options.brokerId)
  return await settleOne(core, name, options, async deadline => {
    const first = await ask(core, 'any', null, deadline)
    const reported = first.brokers.filter(({ host }) => host !== '')
    core.brokers.learn(
      reported.map(({ brokerId: id, host, port }) => ({ id, host, port, rack: null })),
    )
    // This client may reach brokers that the first one does not, and those may have a quorum.
    const asked = reported.map(async ({ brokerId: target }): Promise<Survivor[]> => {
      try {
        const timeoutMs = Math.min(connectMs, deadline.remainingMs())
        await core.brokers.versionFor(target, RecoverQuorum, {
          signal: deadline.signal,
          timeoutMs,
          lane: 'recovery',
        })
        const response = target === first.brokerId ? first : await ask(core, target, null, deadline)
        const isExpected = response.brokerId === target && response.clusterId === first.clusterId
        return isExpected ? [{ ...response, target }] : []
      } catch (error) {
        if (isItemError(error)) return []
        throw error
      }
    })
    // Through a tunnel, the advertised address of the first broker may be out of reach.
    const all = [...(await Promise.all(asked)).flat(), { ...first, target: 'any' } as const]
    for (const response of all) if (response.obstacle !== null) throw refusal(response.obstacle)
    return all
  })
}

function choose(survivors: readonly Survivor[], brokerId: number | undefined): Survivor {
  const best = ranked(survivors).find(
    each => each.planId !== '' && each.brokerId === (brokerId ?? each.brokerId),
  )
  if (best !== undefined) return best
  const ids = [...new Set(survivors.map(each => each.brokerId))].sort((a, b) => a - b)
  if (brokerId !== undefined && !ids.includes(brokerId))
    throw refusal(`broker ${brokerId} does not respond`)
  if (survivors.some(({ planId }) => planId !== ''))
    throw refusal(`broker ${brokerId} has no data of the cluster; choose another broker`)
  throw refusal(
    'no broker that responds has data of the cluster, so a recovery would drop all jobs and ' +
      `records. If the other disks are lost, stop broker ${ids.join(', ')}, move the data ` +
      'directory away, and restore the backup',
  )
}

/** Confirms the plan, and waits until the broker serves in a later generation. */
async function carryOut(
  core: ClientCore,
  { target, ...plan }: Survivor,
  options: AdminCallOptions,
): Promise<void> {
  let hasBegun = false
  const attempt = async (deadline: Deadline): Promise<void> => {
    const response = await ask(core, target, hasBegun ? null : plan.planId, deadline)
    const { brokerId, generation, isServing, isRecovering, failure, obstacle } = response
    const isRewritten = brokerId === plan.brokerId && generation > plan.generation
    if (isRewritten && isServing) return
    hasBegun ||= isRecovering || isRewritten
    if (isRecovering || isRewritten || brokerId !== plan.brokerId)
      throw new KafkaError(
        'REQUEST_TIMED_OUT',
        `${name}: broker ${plan.brokerId} does not serve yet`,
      )
    if (!hasBegun) throw refusal(obstacle ?? outdated)
    const message = `${name} failed on broker ${brokerId}: ${failure ?? 'its process has restarted'}`
    throw new KafkaError('KAFKA_STORAGE_ERROR', message, { retriable: false })
  }
  await settleOne(core, name, options, attempt).catch((cause: unknown) => {
    if (!KafkaError.is(cause) || !cause.retriable) throw cause
    const state = hasBegun ? 'has begun' : 'may have begun'
    const message = `the recovery ${state}, but its result is unknown; check the health and the log of broker ${plan.brokerId} (${cause.message})`
    throw new KafkaError('ERR_REQUEST_TIMEOUT', message, { cause })
  })
}

async function ask(
  core: ClientCore,
  target: Target,
  confirmedPlanId: string | null,
  { signal, remainingMs }: Deadline,
): Promise<RecoverQuorumResponse> {
  const sent = { signal, timeoutMs: Math.min(responseMs, remainingMs()), lane: 'recovery' } as const
  const response = await core.brokers.request(target, RecoverQuorum, { confirmedPlanId }, sent)
  throwIfFailed(response, name)
  return response
}

function refusal(reason: string): KafkaError {
  return new KafkaError('INVALID_REQUEST', `cannot recover: ${reason}`)
}

function planOf(response: Survivor, survivors: readonly Survivor[]): RecoveryPlan {
  const { planId: id, brokerId, partitionCount, queues } = response
  const warnings = [...doubtsAbout(response, survivors), ...response.warnings]
  const brokers = response.brokers.map(each => ({
    brokerId: each.brokerId,
    address: each.peerAddress ?? undefined,
    isVoter: each.isVoter,
    problem: each.problem ?? undefined,
  }))
  const address = brokers.find(each => each.brokerId === brokerId)?.address ?? ''
  const givenUp = brokers.filter(each => each.brokerId !== brokerId)
  // The broker lists voters first, and a replacement may take a vote away between two plans.
  givenUp.sort((a, b) => a.brokerId - b.brokerId)
  const losses = response.losses as RecoveryPlan['losses']
  return {
    id,
    brokerId,
    address,
    givenUp,
    partitionCount,
    losses,
    queues,
    warnings,
    ...gapOf(response),
  }
}

function gapOf({
  mayLackWrites,
  lastContactMs,
  backupState,
  backupPointMs: pointMs,
}: Survivor): Pick<RecoveryPlan, 'mayLackWrites' | 'lastContactMs' | 'backup'> {
  const state = backupState as NonNullable<RecoveryPlan['backup']>['state']
  const backup = { state, ...(pointMs >= 0 && { pointMs }) }
  return { mayLackWrites, backup, ...(lastContactMs >= 0 && { lastContactMs }) }
}
