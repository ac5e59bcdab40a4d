// klamm group: consumer groups and share groups, their members, their lag and offset resets.

import type { Admin, MemberDescription, ShareGroupDescription } from '@klamm/client'
import {
  type AnyGroup,
  fetchEndOffsets,
  fetchPositions,
  findGroup,
  lagAt,
} from '@klamm/console/inspect'
import { Command, Option } from 'commander'
import { integerList, offsetSpecHelp, parseOffsetSpec } from '../arguments.ts'
import { Exit } from '../exit-codes.ts'
import { type GlobalOptions, withAdmin } from '../options.ts'
import {
  type Column,
  isHumanReadable,
  printJson,
  printOutcomes,
  printRows,
  printStatus,
} from '../output.ts'

export function groupCommand(nowMs: () => number): Command {
  return new Command('group')
    .description('list, describe and delete consumer and share groups; show lag and reset offsets')
    .addCommand(list())
    .addCommand(describe())
    .addCommand(lag())
    .addCommand(seek(nowMs))
    .addCommand(remove())
}

function list(): Command {
  return new Command('ls')
    .alias('list')
    .description('list all groups')
    .action((_options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        printRows(globals, await admin.listGroups(), [
          { title: 'GROUP', cell: ({ groupId }) => groupId },
          { title: 'STATE', cell: ({ state }) => state },
          { title: 'TYPE', cell: ({ groupType }) => groupType },
        ])
      }),
    )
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
  return new Command('describe')
    .alias('info')
    .description('show the members of a group and their assigned partitions')
    .argument('<group>')
    .action((groupId: string, _options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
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
      }),
    )
}

function printShareGroup(globals: GlobalOptions, group: ShareGroupDescription): void {
  const { groupId, state, groupEpoch, members } = group
  if (isHumanReadable(globals)) {
    printStatus(`${groupId}: ${state}, share group, group epoch ${groupEpoch}`)
    printRows(globals, members, memberColumns)
  } else printJson(group)
}

function lag(): Command {
  return new Command('lag')
    .description('show the consumer lag of a group by partition')
    .argument('<group>')
    .action((groupId: string, _options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        const group = await findGroup(admin, groupId)
        if (group?.groupType === 'share') return printShareLag(admin, globals, group)
        // Continue even if `findGroup` found nothing: groups of other types, such as `streams`,
        // also have committed offsets.
        const rows = await lagOf(admin, groupId)
        if (rows.length === 0) existing(groupId, group)
        const total = rows.reduce((sum, row) => sum + row.lag, 0)
        printRows(globals, rows, [
          { title: 'TOPIC', cell: row => row.topic },
          { title: 'PARTITION', cell: row => row.partition },
          { title: 'COMMITTED', cell: row => row.committed },
          { title: 'END', cell: row => row.end },
          { title: 'LAG', cell: row => row.lag },
        ])
        if (isHumanReadable(globals)) printStatus(`total lag: ${total}`)
      }),
    )
}

async function printShareLag(admin: Admin, globals: GlobalOptions, group: AnyGroup): Promise<void> {
  const rows = (await fetchPositions(admin, group)).map(
    ({ topic, partition, offset, shareLag }) => {
      return { topic, partition, startOffset: offset, lag: shareLag }
    },
  )
  printRows(globals, rows, [
    { title: 'TOPIC', cell: row => row.topic },
    { title: 'PARTITION', cell: row => row.partition },
    { title: 'START', cell: row => (row.startOffset < 0 ? undefined : row.startOffset) },
    { title: 'LAG', cell: row => row.lag },
  ])
  const total = rows.reduce((sum, row) => sum + (row.lag ?? 0), 0)
  if (isHumanReadable(globals)) printStatus(`total lag: ${total}`)
}

async function lagOf(admin: Admin, groupId: string) {
  const positions = await fetchPositions(admin, { groupId, groupType: 'classic' })
  const ends = await fetchEndOffsets(admin, positions)
  if (ends.error !== undefined) throw ends.error
  return positions.map(position => {
    const { topic, partition, offset: committed } = position
    const end = ends.of(position)
    return { topic, partition, committed, end, lag: lagAt(position, end) ?? 0 }
  })
}

interface SeekOptions {
  readonly topic: string
  readonly partitions?: readonly number[]
  readonly to: string
  readonly dryRun?: true
  readonly share?: true
}

function seek(nowMs: () => number): Command {
  return new Command('seek')
    .description('reset the offsets of a group; it must have no active members')
    .argument('<group>')
    .requiredOption('-t, --topic <topic>')
    .option('-p, --partitions <list>', 'comma-separated partitions; all by default', integerList)
    .requiredOption('--to <place>', offsetSpecHelp)
    .option('--share', 'if the group does not exist, create it as a share group')
    .option('--dry-run', 'print the new offsets without committing them')
    .addOption(new Option('--execute', 'commit the offsets (the default)').conflicts('dryRun'))
    .action((groupId: string, options: SeekOptions, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        const { topic, partitions, dryRun = false } = options
        const to = parseOffsetSpec(options.to, nowMs())
        const request = { groupId, topic, partitions, to, dryRun }
        const isShare = options.share ?? (await findGroup(admin, groupId))?.groupType === 'share'
        const offsets = await (isShare
          ? admin.resetShareOffsets(request)
          : admin.resetOffsets(request))
        printRows(globals, offsets, [
          { title: 'PARTITION', cell: ({ partition }) => partition },
          { title: 'OFFSET', cell: ({ offset }) => offset },
        ])
      }),
    )
}

function remove(): Command {
  return new Command('delete')
    .alias('rm')
    .description('delete empty groups and their committed offsets')
    .argument('<groups...>')
    .addOption(new Option('--yes', 'confirm the deletion').makeOptionMandatory())
    .action((groupIds: string[], _options: object, command: Command) =>
      withAdmin(command, async admin => {
        printOutcomes(await admin.deleteGroups(groupIds, { failures: 'return' }), 'is deleted')
      }),
    )
}

function existing(groupId: string, group: AnyGroup | undefined): AnyGroup {
  if (group !== undefined) return group
  printStatus(`there is no group ${groupId}`)
  throw new Exit('notFound')
}
