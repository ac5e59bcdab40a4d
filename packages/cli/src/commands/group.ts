// klamm group: consumer groups and share groups, their members, their lag and offset resets.

import { nodeClock } from '@klamm/base/node'
import type { MemberDescription, ShareGroupDescription } from '@klamm/client'
import {
  type AnyGroup,
  fetchPositions,
  findGroup,
  type PartitionLag,
  readLags,
  totalLag,
} from '@klamm/inspect'
import { shellWord } from '@klamm/inspect/state/core/shell-word'
import { Command, InvalidArgumentError, Option } from 'commander'
import { integerList, offsetSpecHelp, parseOffsetSpec } from '../arguments.ts'
import { checkGroups, noticeLimitedView } from '../inspect.ts'
import type { GlobalOptions } from '../options.ts'
import {
  type Column,
  exitWith,
  isHumanReadable,
  printJson,
  printOutcomes,
  printRows,
  printStatus,
} from '../output.ts'
import { AdminCommand } from './admin-command.ts'

export function groupCommand(): Command {
  return new Command('group')
    .description('list, describe and delete consumer and share groups; show lag and reset offsets')
    .addCommand(list())
    .addCommand(describe())
    .addCommand(lag())
    .addCommand(seek())
    .addCommand(remove())
}

function list(): Command {
  return new AdminCommand('ls')
    .alias('list')
    .description('list all groups')
    .connected(async ({ admin, globals, kafka }) => {
      const groups = await admin.listGroups()
      const queues = new Set(await kafka.listQueues())
      const rows = groups.map(each => ({
        ...each,
        queue: queues.has(each.groupId) ? each.groupId : undefined,
      }))
      printRows(globals, rows, [
        { title: 'GROUP', cell: ({ groupId }) => groupId },
        { title: 'STATE', cell: ({ state }) => state },
        { title: 'TYPE', cell: ({ groupType }) => groupType },
        { title: 'USED BY', cell: ({ queue }) => queue && `queue ${queue}` },
      ])
      await noticeLimitedView(kafka)
    })
}

type Member = Pick<MemberDescription, 'memberId' | 'clientId' | 'clientHost' | 'assignment'>

const memberColumns: readonly Column<Member>[] = [
  { title: 'MEMBER', cell: ({ memberId }) => memberId },
  { title: 'CLIENT', cell: ({ clientId }) => clientId },
  { title: 'HOST', cell: ({ clientHost }) => clientHost },
  { title: 'PARTITIONS', cell: ({ assignment }) => partitionsText(assignment) },
]

/** Columns for the members of a KIP-848 group, which may use either group protocol. */
const consumerMemberColumns: readonly Column<MemberDescription>[] = [
  ...memberColumns,
  { title: 'TARGET', cell: ({ targetAssignment }) => partitionsText(targetAssignment) },
  { title: 'EPOCH', cell: ({ memberEpoch = '' }) => memberEpoch },
  { title: 'PROTOCOL', cell: ({ groupProtocol = '' }) => groupProtocol },
]

function partitionsText(assignment: MemberDescription['assignment'] = []): string {
  return assignment.map(({ topic, partitions }) => `${topic}: ${partitions}`).join('  ')
}

function describe(): Command {
  return new AdminCommand('describe')
    .alias('info')
    .description('show the members of a group and their assigned partitions')
    .argument('<group>')
    .connected(async ({ admin, globals }, groupId: string) => {
      const group = existing(groupId, await findGroup(admin, groupId))
      if (group.groupType === 'share') return printShareGroup(globals, group)
      if (!isHumanReadable(globals)) {
        const members = group.members.map(({ metadataBytes, assignmentBytes, ...rest }) => rest)
        return printJson({ ...group, members })
      }
      const assignor = group.protocol === '' ? 'no assignor' : group.protocol
      const isClassic = group.groupType === 'classic'
      const epoch = isClassic ? '' : `, consumer protocol, group epoch ${group.groupEpoch}`
      printStatus(`${groupId}: ${group.state}, ${assignor}${epoch}`)
      printRows(globals, group.members, isClassic ? memberColumns : consumerMemberColumns)
      noticeProgress(group)
    })
}

/** A stuck group is `Stable` too, and only watching it can tell. */
function noticeProgress({ groupId, state }: Pick<AnyGroup, 'groupId' | 'state'>): void {
  if (state !== 'Stable') return
  const command = `klamm explain group ${shellWord(groupId)}`
  printStatus(`Stable describes only the members; to check their progress, run \`${command}\``)
}

function printShareGroup(globals: GlobalOptions, group: ShareGroupDescription): void {
  const { groupId, state, groupEpoch, members } = group
  if (isHumanReadable(globals)) {
    printStatus(`${groupId}: ${state}, share group, group epoch ${groupEpoch}`)
    printRows(globals, members, memberColumns)
    noticeProgress(group)
  } else printJson(group)
}

function lag(): Command {
  return new AdminCommand('lag')
    .description('show the consumer lag of a group by partition')
    .argument('<group>')
    .connected(async ({ admin, globals, kafka }, groupId: string) => {
      const group = await findGroup(admin, groupId)
      // Continue even if `findGroup` found nothing: groups of other types, such as `streams`,
      // also have committed offsets.
      const positions = await fetchPositions(admin, group ?? { groupId, groupType: 'classic' })
      if (positions.length === 0) existing(groupId, group)
      await using core = kafka.core()
      const { lagsOf, error } = await readLags(core, [{ group, positions }])
      printLags(globals, lagsOf({ group, positions }), group?.groupType === 'share')
      await noticeLimitedView(kafka)
      if (error !== undefined) throw error
    })
}

function printLags(globals: GlobalOptions, lags: readonly PartitionLag[], isShare: boolean): void {
  if (!isHumanReadable(globals)) {
    printJson(
      lags.map(({ topic, partition, offset, end, lag = null, ...rest }) => {
        const position = isShare
          ? { startOffset: offset ?? -1 }
          : { committed: offset ?? null, end }
        return { topic, partition, ...position, lag, ...rest }
      }),
    )
    return
  }
  printRows(globals, lags, [
    { title: 'TOPIC', cell: row => row.topic },
    { title: 'PARTITION', cell: row => row.partition },
    { title: isShare ? 'START' : 'COMMITTED', cell: row => row.offset },
    { title: 'END', cell: row => row.end },
    { title: 'LAG', cell: row => (row.maxLag === undefined ? row.lag : `up to ${row.maxLag}`) },
    { title: 'NOTE', cell: row => row.note ?? '' },
  ])
  const { lag = 'unknown', isUpperBound } = totalLag(lags)
  printStatus(`total lag: ${isUpperBound ? 'up to ' : ''}${lag}`)
}

interface SeekOptions {
  readonly topic: string
  readonly partitions?: readonly number[]
  readonly to: string
  readonly dryRun?: true
  readonly execute?: true
  /** The flags of kafka-consumer-groups, which only previews unless it gets `--execute`. */
  readonly toEarliest?: true
  readonly toLatest?: true
  readonly toDatetime?: string
  readonly share?: true
}

/** Kafka's tool resets every topic that is named, so the last one must not win in silence. */
function onlyTopic(topic: string, before: string | undefined): string {
  if (before === undefined || before === topic) return topic
  throw new InvalidArgumentError('only one topic can be given')
}

function seek(): Command {
  return new AdminCommand('seek')
    .description('reset the offsets of a group; it must have no active members')
    .argument('<group>')
    .requiredOption('-t, --topic <topic>', '', onlyTopic)
    .option('-p, --partitions <list>', 'comma-separated partitions; all by default', integerList)
    .requiredOption('--to <place>', offsetSpecHelp)
    .option('--share', 'if the group does not exist, create it as a share group')
    .option('--dry-run', 'print the new offsets without committing them')
    .addOption(
      new Option(
        '--execute',
        "commit the offsets; as in Kafka's tool, the flags --to-… need it, but --to does not",
      ).conflicts('dryRun'),
    )
    .connected(async ({ admin, globals, kafka }, groupId: string, options: SeekOptions) => {
      const { topic, partitions, toEarliest, toLatest, toDatetime, execute } = options
      const lacksExecute = (toEarliest ?? toLatest ?? toDatetime) !== undefined && !execute
      const dryRun = options.dryRun ?? lacksExecute
      const to = parseOffsetSpec(options.to, nodeClock.wallMs())
      await checkGroups(kafka, [groupId], 'reset')
      const request = { groupId, topic, partitions, to, dryRun }
      const isShare = options.share ?? (await findGroup(admin, groupId))?.groupType === 'share'
      const offsets = await (isShare
        ? admin.resetShareOffsets(request)
        : admin.resetOffsets(request))
      printRows(globals, offsets, [
        { title: 'PARTITION', cell: ({ partition }) => partition },
        { title: 'OFFSET', cell: ({ offset }) => offset },
      ])
      if (lacksExecute && !options.dryRun) printStatus('nothing was committed; add --execute')
    })
}

function remove(): Command {
  return new AdminCommand('delete')
    .alias('rm')
    .description('delete empty groups and their committed offsets')
    .argument('<groups...>')
    .requiredOption('--yes', 'confirm the deletion')
    .connected(async ({ admin, kafka }, groupIds: string[]) => {
      await checkGroups(kafka, groupIds, 'delete')
      printOutcomes(await admin.deleteGroups(groupIds, { failures: 'return' }), 'is deleted')
    })
}

function existing(groupId: string, group: AnyGroup | undefined): AnyGroup {
  if (group !== undefined) return group
  throw exitWith('notFound', `there is no group ${groupId}`)
}
