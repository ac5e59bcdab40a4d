// The one rule for the health of a cluster. A broker's `/healthz`, `health()`, the console and
// `klamm cluster health` collect their facts differently, and all judge them here.

import { type AutopilotStatus, shortfallText } from '@klamm/protocol/autopilot-status'
import {
  type ClockSkew,
  clockProblem,
  type DemotedBroker,
  demotionProblem,
} from '@klamm/protocol/cluster-health'
import {
  type Finding,
  type HealthCode,
  messagesOf,
  type ReceivedNotice,
} from '@klamm/protocol/health-codes'
import { queueNameOf } from '@klamm/protocol/queue-name'
import type { PartitionProblem } from '@klamm/protocol/replica-health'

export interface HealthFacts {
  /** `unknown`: the user may not ask. */
  readonly controller: 'elected' | 'none' | 'unknown'
  /** Why there is no controller, if a Klamm broker has reported that. */
  readonly noController?: string | undefined
  readonly brokers: readonly BrokerFacts[]
  /** A missing entry means that no partition has the problem. */
  readonly partitions: Readonly<Partial<Record<PartitionProblem, AffectedPartitions>>>
  /** Undefined if the autopilot is off. */
  readonly autopilot?: AutopilotStatus | undefined
  /** Default: none. */
  readonly clockSkews?: readonly ClockSkew[] | undefined
  /** Default: none. */
  readonly demoted?: readonly DemotedBroker[] | undefined
  /** Undefined without a backup. */
  readonly backup?: BackupFacts | undefined
  /** Of all brokers. Default: none. */
  readonly notices?: readonly ReceivedNotice[] | undefined
}

export interface BackupFacts {
  readonly intervalMs: number
  /** Undefined if no restore point is known. */
  readonly pointMs: number | undefined
  /** How long ago the cluster last equalled that point. */
  readonly ageMs: number
  readonly problem: string | undefined
  /** When the last successful verification began, in ms since the epoch. */
  readonly verifiedMs?: number | undefined
  /** Why the verification of that point fails. */
  readonly damage?: string | undefined
  /** The partitions of which that point has an earlier state. */
  readonly incomplete?: string | undefined
  /** A copy of the cluster's data directories that has just tried to use the backup. */
  readonly refusedCopy?: string | undefined
}

export interface BrokerFacts {
  readonly brokerId: number
  readonly state: 'up' | 'fenced' | 'unreachable'
  /** Why the broker is down, if its supervisor knows. */
  readonly trouble?: string | undefined
  readonly disk?: DiskFacts | undefined
  /** Where the other brokers last reached it, if it is on another host. */
  readonly address?: string | undefined
}

export interface DiskFacts {
  readonly totalBytes: number
  readonly freeBytes: number
  /** Whether the broker rejects producers for lack of space. */
  readonly isFull: boolean
}

export interface AffectedPartitions {
  readonly count: number
  /** The main topics of the first few queues that have such a partition. */
  readonly queues?: readonly string[]
  /** The first few, each as `topic-partition`. */
  readonly examples: readonly string[]
}

export type HealthProblem =
  | PartitionProblem
  | 'controller'
  | 'broker'
  | 'diskFull'
  | 'diskLow'
  | 'clock'
  | 'demoted'
  | 'autopilot'
  | 'backup'
  | 'notice'
  | 'restart'

/** The code of a reason that has no more specific one. */
const usualCodes: Readonly<Record<HealthProblem, HealthCode>> = {
  offline: 'offline_partitions',
  underMinIsr: 'under_min_isr',
  lost: 'lost_partitions',
  underReplicated: 'under_replicated',
  fewReplicas: 'too_few_replicas',
  controller: 'no_controller',
  broker: 'broker_down',
  diskFull: 'disk_full',
  diskLow: 'disk_low',
  clock: 'wrong_clock',
  demoted: 'slow_broker',
  autopilot: 'autopilot_blocked',
  backup: 'backup_stale',
  notice: 'other',
  restart: 'other',
}

export interface HealthReason extends Finding {
  readonly problem: HealthProblem
  readonly severity: 'degraded' | 'unavailable'
  /** Some of the affected partitions, each as `topic-partition`. */
  readonly examples: readonly string[]
}

export interface Health {
  /** `degraded`: clients are served, but with less redundancy than configured, or data was lost. */
  readonly status: 'healthy' | 'degraded' | 'unavailable'
  /** The most severe first. */
  readonly reasons: readonly HealthReason[]
}

/** The two reasons that the command line words differently. Scripts may look for either. */
export interface Wording {
  readonly noController: (cause: string | undefined) => string
  readonly fenced: (brokerId: number, trouble: string | undefined) => string
}

const usualWording: Wording = {
  noController: cause => cause ?? 'no controller is elected: topics and brokers cannot change',
  fenced: (id, trouble) => (trouble ? `broker ${id}: ${trouble}` : `broker ${id} is fenced`),
}

export function healthOf(facts: HealthFacts, wording = usualWording): Health {
  const { controller, brokers: all, partitions, clockSkews = [], autopilot, backup } = facts
  const brokers = all.filter(each => each.trouble !== undefined || !isSpare(each, autopilot))
  const reasons: HealthReason[] = []
  const add = (
    problem: HealthProblem,
    message: string,
    code = usualCodes[problem],
    examples: readonly string[] = [],
  ): void => {
    const severity = severe.has(problem) ? 'unavailable' : 'degraded'
    reasons.push({ problem, code, severity, message, examples })
  }
  const addPartitions = (problem: PartitionProblem, what: string, remedy = ''): void => {
    const found = partitions[problem]
    if (found !== undefined && found.count > 0)
      add(
        problem,
        `${what}: ${listed(found)}${queuesIn(found)}${remedy}`,
        undefined,
        found.examples,
      )
  }
  if (controller === 'none') add('controller', wording.noController(facts.noController))
  addPartitions('offline', 'without a leader')
  addPartitions('underMinIsr', 'fewer replicas in sync than min.insync.replicas')
  for (const { brokerId, disk } of brokers) {
    if (disk?.isFull)
      add('diskFull', `the disk of broker ${brokerId} is full: producers have to wait`)
  }
  addPartitions('lost', 'records were lost with the last complete replica', `; ${remedies.lost}`)
  for (const { brokerId, state, trouble, disk, address } of brokers) {
    const silence =
      address && !trouble
        ? `: the instance at ${address} is down, starting, or cut off from the controller`
        : ''
    if (state === 'fenced') add('broker', wording.fenced(brokerId, trouble) + silence)
    else if (trouble !== undefined) add('broker', `broker ${brokerId}: ${trouble}`)
    else if (state === 'unreachable') add('broker', `broker ${brokerId} does not respond`)
    if (disk === undefined || disk.isFull || !isLow(disk)) continue
    const free = `${Math.floor(disk.freeBytes / 2 ** 20)} MiB are free`
    add('diskLow', `the disk of broker ${brokerId} is nearly full: ${free}`)
  }
  for (const skew of clockSkews) add('clock', clockProblem(skew))
  for (const broker of facts.demoted ?? []) add('demoted', demotionProblem(broker))
  addPartitions('underReplicated', 'replicas not in sync')
  addPartitions(
    'fewReplicas',
    "fewer replicas than the cluster's default",
    `; ${autopilot?.brokers.length ? remedies.autopilot : remedies.fewReplicas}`,
  )
  for (const { message, code } of autopilotProblems(autopilot)) add('autopilot', message, code)
  const stale = backup && backupProblem(backup)
  if (stale !== undefined) add('backup', stale)
  if (backup?.damage)
    add('backup', `the verification of the backup has failed: ${backup.damage}`, 'backup_damaged')
  if (backup?.refusedCopy) add('backup', backup.refusedCopy, 'second_cluster')
  if (backup?.incomplete)
    add(
      'backup',
      `the newest restore point is incomplete: ${backup.incomplete}`,
      'backup_incomplete',
    )
  for (const { message, preventsRestart, code } of distinct(facts.notices, true))
    add(preventsRestart ? 'restart' : 'notice', message, code)
  return { status: reasons[0]?.severity ?? 'healthy', reasons }
}

interface WarningFacts extends Pick<HealthFacts, 'notices'> {
  readonly upgradeWarning?: string | null | undefined
}

/** What needs attention, but leaves the status as it is. */
export function warningFindings({ upgradeWarning, notices }: WarningFacts): Finding[] {
  return [
    ...(upgradeWarning ? [{ code: 'upgrade_unfinished', message: upgradeWarning } as const] : []),
    ...distinct(notices, false).map(({ code = 'other', message }) => ({ code, message })),
  ]
}

export function warningsOf(facts: WarningFacts): string[] {
  return messagesOf(warningFindings(facts))
}

/** Several brokers may have the same notice. */
function distinct(notices: HealthFacts['notices'], isDegrading: boolean): ReceivedNotice[] {
  const wanted = notices?.filter(each => each.isDegrading === isDegrading)
  return [...new Map(wanted?.map(each => [each.message, each])).values()]
}

/** Attempts fail during every deploy, so a backup may be this late, or by one interval. */
const backupGraceMs = 50_000

export function backupProblem(backup: BackupFacts): string | undefined {
  const { intervalMs, pointMs, ageMs, problem } = backup
  const reason = problem === undefined ? '' : `: ${problem}`
  if (pointMs === undefined) return `no restore point of the backup is known yet${reason}`
  if (ageMs <= intervalMs + Math.max(intervalMs, backupGraceMs)) return undefined
  return `the backup has made no restore point for ${Math.floor(ageMs / 1_000)} s${reason}`
}

/** The cluster does not depend on a standby. Any replicas that it still has are judged as such. */
function isSpare({ brokerId }: BrokerFacts, autopilot: AutopilotStatus | undefined): boolean {
  const broker = autopilot?.brokers.find(each => each.brokerId === brokerId)
  return broker !== undefined && broker.role !== 'data' && !broker.isVoter
}

/** What the autopilot has yet to do for the cluster to be redundant, or cannot do. */
export function autopilotProblems(autopilot: AutopilotStatus | undefined): Finding[] {
  if (autopilot === undefined) return []
  const { awaitedBrokers, brokers, blocked } = autopilot
  const needed = brokers.filter(({ isNeeded }) => isNeeded).map(({ brokerId }) => brokerId)
  const found: Finding[] = []
  const add = (code: HealthCode, message: string): void => void found.push({ code, message })
  if (awaitedBrokers > 0)
    add('autopilot_busy', `the new cluster creates topics once ${awaitedBrokers} brokers serve`)
  if (needed.length > 0)
    add('autopilot_busy', `the autopilot is restoring redundancy on broker ${needed.join(', ')}`)
  for (const { action, reason } of blocked) {
    const code = action.endsWith(shortfallText) ? 'instances_missing' : 'autopilot_blocked'
    add(code, `${action}: ${reason}`)
  }
  return found
}

const severe: ReadonlySet<HealthProblem> = new Set([
  'controller',
  'offline',
  'underMinIsr',
  'diskFull',
])

export const remedies = {
  lost: 'restore or repeat what they held, then run `klamm cluster accept-loss --yes`',
  autopilot: 'the autopilot adds replicas when enough brokers serve',
  fewReplicas: 'add replicas with `klamm reassign replicate`',
} as const

interface LogDirectory {
  /** Negative if the broker does not report it. */
  readonly totalBytes: number
  readonly usableBytes: number
  readonly isCordoned: boolean
}

/** Apache Kafka does not say when a disk is full. It counts as full with less free than this. */
const minFreeBytes = 16 * 2 ** 20

/**
 * The disk of a broker with these log directories. Klamm cordons a directory exactly while it is
 * full; on Apache Kafka an operator may cordon one for any reason.
 */
export function diskOf(
  directories: readonly LogDirectory[],
  isKlamm: boolean,
): DiskFacts | undefined {
  const known = directories.filter(({ totalBytes }) => totalBytes >= 0)
  if (known.length === 0) return undefined
  return {
    totalBytes: known.reduce((sum, each) => sum + each.totalBytes, 0),
    freeBytes: known.reduce((sum, each) => sum + each.usableBytes, 0),
    isFull: known.some(each => (isKlamm ? each.isCordoned : each.usableBytes < minFreeBytes)),
  }
}

/** A tenth of a large disk is still plenty. */
function isLow({ freeBytes, totalBytes }: DiskFacts): boolean {
  return freeBytes < Math.min(totalBytes / 10, 5 * 2 ** 30)
}

function queuesIn({ queues }: AffectedPartitions): string {
  return queues === undefined
    ? ''
    : ` (affected queues include ${queues.map(queueNameOf).join(', ')})`
}

export function listed({ count, examples }: AffectedPartitions): string {
  const more = count - examples.length
  return `${examples.join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}
