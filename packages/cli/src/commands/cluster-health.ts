// klamm cluster health and accept-loss.

import { Deadline, waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { Admin, AdminCallOptions, Kafka } from '@klamm/client'
import { listQueues } from '@klamm/client/internal'
import type { HealthPage } from '@klamm/cluster'
import { readHealthFacts, readReplicaSettings } from '@klamm/inspect'
import { readQueueWarnings } from '@klamm/inspect/health/queues'
import {
  type HealthProblem,
  type HealthReason,
  healthOf,
  type Wording,
  warningsOf,
} from '@klamm/inspect/health/rule'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { counted } from '@klamm/inspect/state/core/counts'
import { orError } from '@klamm/inspect/state/or-error'
import { noControllerRemedy, recoveryGapConfig } from '@klamm/protocol/cluster-health'
import { replicaConfigs } from '@klamm/protocol/replica-health'
import { Command, InvalidArgumentError } from 'commander'
import { Exit } from '../exit-codes.ts'
import { noticeLimitedView } from '../inspect.ts'
import { type GlobalOptions, withAdmin } from '../options.ts'
import { printFields, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

/** Interval between health checks with --wait, in ms. */
const pollIntervalMs = 500

/** Each request of a check gets at least this timeout, even if --timeout has almost expired. */
const minRequestTimeoutMs = 2_000

/** Timeout of the request to the local health endpoint, in ms. */
const healthEndpointTimeoutMs = 3_000

const parallelQueues = 16

/** With only these, every broker serves and is in sync, so a rolling restart can go on. */
const risks: ReadonlySet<HealthProblem> = new Set([
  'fewReplicas',
  'diskLow',
  'clock',
  'backup',
  'notice',
])

const wording: Wording = {
  noController: () => 'the metadata quorum does not respond: a majority of the voters may be down',
  fenced: (id, trouble) => `broker ${id} is offline${trouble === undefined ? '' : `: ${trouble}`}`,
}

interface HealthOptions {
  readonly wait?: true
  readonly page: string
}

/** Jobs that a deploy has left behind, and missed events. It counts queues not read in time. */
async function queueWarnings(kafka: Kafka): Promise<string[]> {
  await using core = kafka.core()
  const warnings: string[] = []
  let [unread, isListed, isLate] = [0, false, false]
  const all = listQueues(core).then(names => {
    unread = names.length
    isListed = true
    return concurrently(names, parallelQueues, async name => {
      // The user may not have access to the queue, and the health of the brokers does not need it.
      const error = isLate ? undefined : await orError(readQueueWarnings(core, name, warnings))
      if (!error?.retriable || error.code === 'UNKNOWN_TOPIC_OR_PARTITION') unread -= 1
    })
  })
  await waitAtMost(
    all.catch(() => {}),
    nodeClock,
    minRequestTimeoutMs,
  )
  isLate = true
  if (!isListed) return ['the queues could not be checked; run klamm queue ls']
  const late = `${counted(unread, 'queue')} could not be checked in time; run klamm queue ls`
  return [...warnings.toSorted(), ...(unread > 0 ? [late] : [])]
}

export function healthCommand(): Command {
  return new Command('health')
    .description(
      'check that all brokers and partitions are online, in sync and replicated; exit with code 10 otherwise',
    )
    .option(
      '--wait',
      'wait up to --timeout for the cluster to start and get in sync; problems that let a rolling restart go on, such as little disk space or a failing backup, then do not fail it',
    )
    .option(
      '--page <url>',
      'URL of the health endpoint of "klamm up", used to report why a broker crashed',
      'http://127.0.0.1:9404/healthz',
    )
    .action(({ wait, page }: HealthOptions, command: Command) => {
      const startMs = nodeClock.monotonicMs()
      const check = async (admin: Admin, globals: GlobalOptions, kafka: Kafka): Promise<void> => {
        const leftMs = (): number => startMs + globals.timeout * 1_000 - nodeClock.monotonicMs()
        const look = () =>
          examine(admin, page, () => ({ timeoutMs: Math.max(minRequestTimeoutMs, leftMs()) }))
        const mayPass = ({ problem }: HealthReason) => !risks.has(problem) && problem !== 'lost'
        let found = await look()
        while (wait && found.reasons.some(mayPass) && leftMs() > 0) {
          await nodeClock.sleep(pollIntervalMs)
          found = await look()
        }
        const { reasons, unchecked, backup } = found
        const isAtRisk = reasons.every(({ problem }) => risks.has(problem))
        let status = isAtRisk ? 'degraded' : 'unhealthy'
        if (reasons.length === 0) {
          status = (await noticeLimitedView(kafka)) || unchecked.length > 0 ? 'limited' : 'healthy'
        }
        const messages = reasons.map(({ message }) => message)
        const warnings = warningsOf(found)
        // Also while a broker is down, because that is when jobs are held after a crash.
        const isServing = reasons.every(({ severity }) => severity === 'degraded')
        // They say what fills the disk.
        const isFull = reasons.some(({ problem }) => problem === 'diskFull')
        if ((isServing || isFull) && !wait) warnings.push(...(await queueWarnings(kafka)))
        printFields(globals, {
          status,
          reasons: messages,
          ...(warnings.length > 0 && { warnings }),
          ...(backup && { backupVerified: await verifiedText(backup.verifiedMs) }),
          ...(unchecked.length > 0 && { unchecked }),
        })
        if (reasons.some(({ problem }) => problem === 'controller'))
          printStatus(found.noController ?? `if the quorum does not return, ${noControllerRemedy}`)
        if (reasons.length > 0 && !(wait && isAtRisk)) throw new Exit('unhealthy')
      }
      return withAdmin(command, check, { isWaiting: wait })
    })
}

async function examine(admin: Admin, page: string, limit: () => AdminCallOptions) {
  const facts = await readHealthFacts(admin, limit)
  const isAnyDown = facts.brokers.some(({ state }) => state === 'fenced')
  const troubles = isAnyDown ? await crashReasons(facts.clusterId, page) : undefined
  const brokers = facts.brokers.map(each => ({ ...each, trouble: troubles?.get(each.brokerId) }))
  return { ...facts, reasons: healthOf({ ...facts, brokers }, wording).reasons }
}

async function verifiedText(verifiedMs: number | undefined): Promise<string> {
  const { timeText } = await import('@klamm/broker/restore')
  return verifiedMs === undefined ? 'not yet' : timeText(verifiedMs)
}

/**
 * Asks the health endpoint why each crashed broker failed, and returns the reasons by broker id.
 * Only the process that supervises the brokers, such as `klamm up`, has this information.
 */
async function crashReasons(clusterId: string, page: string): Promise<Map<number, string>> {
  using late = new Deadline(nodeClock, healthEndpointTimeoutMs, 'the health endpoint')
  try {
    const response = await fetch(page, { signal: late.signal })
    const told = (await response.json()) as HealthPage
    if (told.clusterId !== clusterId) return new Map()
    return new Map(told.broken.map(({ brokerId, trouble }) => [brokerId, trouble]))
  } catch {
    // Nothing listens at this URL, or the server is not a Klamm health endpoint.
    return new Map()
  }
}

const clusterWide = { type: 'broker', name: '' } as const

/** False for a user who may only look at topics. */
async function hasRecoveryGap(admin: Admin): Promise<boolean> {
  const [found] = await admin.describeConfigs({ resources: [clusterWide] }, { failures: 'return' })
  if (found?.error && found.error.code !== 'CLUSTER_AUTHORIZATION_FAILED') throw found.error
  return found?.value?.configs.has(recoveryGapConfig) ?? false
}

export function acceptLossCommand(): Command {
  return new AdminCommand('accept-loss')
    .description(
      'stop reporting the partitions that lost their last complete replica, and what a recovery may have lost',
    )
    .option('--yes', 'confirm that their records are gone')
    .connected(async ({ admin }, { yes }: { readonly yes?: true }) => {
      const all = await admin.listTopics({ includeInternal: true })
      const { settings, error } = await readReplicaSettings(admin, all)
      if (error !== undefined) throw error
      const topics = all.filter(topic => settings.get(topic)?.lost.length)
      const hasGap = await hasRecoveryGap(admin)
      if (topics.length === 0 && !hasGap) return printStatus('no partition is lost')
      const names = topics.join(', ')
      const gap = 'the recovery may have lost writes'
      if (yes === undefined) {
        const losses = [names ? `records of ${names} were lost` : [], hasGap ? gap : []].flat()
        throw new InvalidArgumentError(`${losses.join(', and ')}; add --yes to accept that`)
      }
      if (topics.length > 0) {
        const configs = { [replicaConfigs.lost]: null }
        await admin.alterConfigs({
          resources: topics.map(name => ({ type: 'topic', name, configs })),
        })
        printStatus(`accepted the loss of records in ${names}`)
      }
      if (!hasGap) return
      await admin.alterConfigs({
        resources: [{ ...clusterWide, configs: { [recoveryGapConfig]: null } }],
      })
      printStatus(`accepted that ${gap}`)
    })
}
