// klamm restore: writes the data directories of a new cluster from a point of a backup.

import { uuidFrom } from '@klamm/base'
import { nodeClock, systemRandom } from '@klamm/base/node'
import type { RestorePoint, WantedLayout } from '@klamm/broker/restore'
import type { PlannedBroker } from '@klamm/node/objects/restore-directory'
import { Command, InvalidArgumentError, Option } from 'commander'
import { integerList, nonNegativeInteger } from '../arguments.ts'
import {
  explaining,
  inMebibytes,
  noticeDefects,
  openPoint,
  type PointOptions,
  signal,
  withPointOptions,
} from '../backup-store.ts'
import type { GlobalOptions } from '../options.ts'
import { printFields, printStatus } from '../output.ts'
import { progressOf } from '../progress.ts'

interface RestoreOptions extends PointOptions {
  readonly data: string
  readonly zones?: number
  readonly brokersPerZone?: number
  readonly ids?: readonly number[]
  readonly voters?: readonly number[]
  readonly continueHistory?: boolean
  readonly clone?: boolean
}

/** Each broker's storage has threads and buffers of its own. */
const maxBrokers = 780
const maxNamedTopics = 10

export function restoreCommand(): Command {
  return withPointOptions(new Command('restore'))
    .description('write the data directories of a cluster from its backup')
    .requiredOption('--data <directory>', 'a new or empty directory')
    .option(
      '--zones <count>',
      'number of zones, as for `klamm up`; by default the brokers of the backup',
      nonNegativeInteger,
    )
    .option('--brokers-per-zone <count>', 'brokers in each zone', nonNegativeInteger)
    .addOption(
      new Option('--ids <list>', 'the ids of the brokers, such as 0,1,2')
        .argParser(idList)
        .conflicts(['zones', 'brokersPerZone']),
    )
    .option('--voters <list>', 'the ids of the voters; by default spread over the zones', idList)
    .addOption(
      new Option(
        '--continue-history',
        'replace a cluster that has ended: write to its history, and leave tiered records in the store',
      ).conflicts('at'),
    )
    .addOption(
      new Option(
        '--clone',
        'make a separate cluster, such as for staging: a new cluster id, and all queues paused',
      ).conflicts('continueHistory'),
    )
    .action((url: string, options: RestoreOptions, command: Command) =>
      explaining(() => restore(url, options, command.optsWithGlobals<GlobalOptions>())),
    )
}

function idList(text: string): readonly number[] {
  const ids = integerList(text)
  const isValid = new Set(ids).size === ids.length && ids.every(id => id < 2 ** 31 - 1)
  if (isValid && ids.length <= maxBrokers) return ids
  throw new InvalidArgumentError(`the value must be at most ${maxBrokers} different broker ids`)
}

async function restore(
  url: string,
  options: RestoreOptions,
  globals: GlobalOptions,
): Promise<void> {
  const { data: path, continueHistory: continuesHistory = false } = options
  if (path === '') throw new InvalidArgumentError('--data must name a directory')
  const wanted = await wantedLayout(options)
  const { checkRestorable, restoreDirectory } = await import(
    '@klamm/node/objects/restore-directory'
  )
  const { layoutOf, queuesOf } = await import('@klamm/broker/restore')
  checkRestorable(path)
  const point = await openPoint(url, options)
  const brokers = layoutOf(point.image, wanted)
  const incomplete = await noticeDefects(point)
  if (!continuesHistory && point.tieredBytes > 0) printStatus(...tierNotice(point))
  const cloneId = options.clone ? uuidFrom(systemRandom()) : undefined
  const { stores, others } = queuesOf(point.image)
  let newHistory: string
  {
    using progress = progressOf('MiB restored', `nothing starts on ${path}: run the command again`)
    const target = { path, brokers, continuesHistory, cloneId, onProgress: inMebibytes(progress) }
    newHistory = await restoreDirectory(point, target, signal)
  }
  printFields(globals, {
    clusterId: cloneId ?? point.clusterId,
    history: point.history.id,
    point: point.timeText,
    topics: point.image.topics.size,
    bytes: point.sizeBytes - (continuesHistory ? point.tieredBytes : 0),
    brokers: brokers.map(each => each.brokerId),
    voters: brokers.filter(each => each.isVoter).map(each => each.brokerId),
    newHistory,
    ...(options.clone && { pausedQueues: stores.map(({ name }) => name).sort() }),
    ...(incomplete.length > 0 && { incomplete }),
  })
  const storeNotice = continuesHistory
    ? 'Give the brokers the same backup URL.'
    : 'With the same backup URL it replaces the old cluster, so stop that first. For a drill, use --clone.'
  printStatus(
    ...nextSteps(path, brokers),
    ...(options.clone ? cloneNotice(others.map(({ name }) => name)) : [storeNotice]),
    ...expiryWarning(point, nodeClock.wallMs()),
  )
}

async function wantedLayout(options: RestoreOptions): Promise<WantedLayout> {
  const { zones, brokersPerZone, ids, voters: voterIds } = options
  if ((zones ?? brokersPerZone) === undefined) return { brokerIds: ids, voterIds }
  const { checkSpec } = await import('@klamm/cluster/internal/spec')
  const spec = checkSpec({ zones, brokersPerZone })
  const length = spec.zones.length * spec.brokersPerZone
  return { zones: spec.zones, brokerIds: Array.from({ length }, (_, i) => i + 1), voterIds }
}

function cloneNotice(unpaused: readonly string[]): string[] {
  return [
    '',
    'Give the clone a backup URL of its own, or none. Resume a queue with: klamm queue resume NAME',
    ...(unpaused.length > 0
      ? [`These queues are not migrated yet, and are NOT paused: ${unpaused.join(', ')}`]
      : []),
  ]
}

function tierNotice({ tieredBytes }: RestorePoint): string[] {
  return [
    `Each replica also gets its tiered records: about ${Math.ceil(tieredBytes / 2 ** 20)} MiB in all.`,
    'If the old cluster has ended for good, --continue-history leaves them in the store.',
  ]
}

function nextSteps(path: string, brokers: readonly PlannedBroker[]): string[] {
  const { length } = brokers
  const zoneCount = new Set(brokers.map(each => each.zone)).size
  const zones = length % zoneCount === 0 ? zoneCount : length
  const flags = [
    zones === 3 ? '' : ` --zones ${zones}`,
    zones === length ? '' : ` --brokers-per-zone ${length / zones}`,
  ]
  const separate =
    length === 1
      ? `or use ${path} as the dataDirectory of startBroker or klamm broker.`
      : `or move each ${path}/broker-ID to its host, as the data directory of that broker.`
  return ['', `Start it with: klamm up --data ${path}${flags.join('')}`, separate]
}

function expiryWarning({ image, name }: RestorePoint, nowMs: number): string[] {
  const expired = [...image.topics.values()]
    .map(topic => topic.name)
    .filter(topic => {
      const configs = image.configs.of('topic', topic)
      // Retention deletes no job, and a store does not wait for the check interval.
      if (configs.get('klamm.queue.store') === 'true') return false
      const retentionMs = Number(configs.get('retention.ms') ?? -1)
      const deletes = (configs.get('cleanup.policy') ?? 'delete').includes('delete')
      return deletes && retentionMs >= 0 && retentionMs < nowMs - name.timeMs
    })
  if (expired.length === 0) return []
  const more = expired.length > maxNamedTopics ? ` and ${expired.length - maxNamedTopics} more` : ''
  return [
    '',
    `The point is older than the retention.ms of ${expired.slice(0, maxNamedTopics).join(', ')}${more}.`,
    'To read those records before they are deleted, start with a long log.retention.check.interval.ms.',
  ]
}
