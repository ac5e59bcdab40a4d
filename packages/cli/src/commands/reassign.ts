// klamm reassign: partition reassignment.

import type { OngoingReassignment } from '@klamm/client'
import { addMissingReplicas } from '@klamm/cluster/internal/reassignment/move-partitions'
import { liftThrottles, movePartitions, spreadPartitions } from '@klamm/cluster/moves'
import { Command } from 'commander'
import { integerList, nonNegativeInteger } from '../arguments.ts'
import { type ThrottleOption, throttleOption } from '../options.ts'
import { type Column, counted, printRows, printStatus } from '../output.ts'
import { progressOf, reassignmentsContinueNotice } from '../progress.ts'
import { AdminCommand } from './admin-command.ts'

export function reassignCommand(): Command {
  return new Command('reassign')
    .description('move partitions between brokers')
    .addCommand(move())
    .addCommand(balance())
    .addCommand(replicate())
    .addCommand(status())
    .addCommand(cancel())
    .addCommand(unthrottle())
}

const columns: readonly Column<OngoingReassignment>[] = [
  { title: 'TOPIC', cell: ({ topic }) => topic },
  { title: 'PARTITION', cell: ({ partition }) => partition },
  { title: 'REPLICAS', cell: ({ replicas }) => replicas.join(',') },
  { title: 'ADDING', cell: ({ addingReplicas }) => addingReplicas.join(',') },
  { title: 'REMOVING', cell: ({ removingReplicas }) => removingReplicas.join(',') },
]

function move(): Command {
  return new AdminCommand('move')
    .description('start reassigning a partition; with --throttle, wait until it completes')
    .argument('<topic>')
    .argument('<partition>', 'the partition number', nonNegativeInteger)
    .argument(
      '<brokers>',
      'the ids of the new replicas, with the preferred leader first, such as 1,2,3',
      integerList,
    )
    .addOption(throttleOption())
    .connected(
      async (
        { admin },
        topic: string,
        partition: number,
        replicas: readonly number[],
        { throttle }: ThrottleOption,
      ) => {
        const moves = [{ topic, partition, replicas }]
        const isAwaited = throttle !== undefined
        const name = `${topic}-${partition}`
        if (isAwaited) {
          using progress = progressOf(`moving ${name}`, reassignmentsContinueNotice)
          await movePartitions(admin, moves, { throttle, onMoved: progress.moved })
        } else await admin.alterPartitionReassignments(moves)
        printStatus(`${name} ${isAwaited ? 'has moved' : 'is moving'} to ${replicas.join(',')}`)
      },
    )
}

function balance(): Command {
  return new AdminCommand('balance')
    .description('balance replicas and leaders across all brokers')
    .addOption(throttleOption())
    .connected(async ({ admin }, options: ThrottleOption) => {
      using progress = progressOf('moving partitions', reassignmentsContinueNotice)
      const moved = await spreadPartitions(admin, { ...options, onMoved: progress.moved })
      printStatus(
        moved === 0 ? 'the cluster is already balanced' : `${counted(moved, 'partition')} moved`,
      )
    })
}

function replicate(): Command {
  return new AdminCommand('replicate')
    .description('add replicas to the partitions that have fewer than the default of the cluster')
    .addOption(throttleOption())
    .connected(async ({ admin }, options: ThrottleOption) => {
      using progress = progressOf('copying partitions', reassignmentsContinueNotice)
      const count = await addMissingReplicas(admin, { ...options, onMoved: progress.moved })
      printStatus(
        count === 0
          ? 'no partition lacks replicas'
          : `added replicas to ${counted(count, 'partition')}`,
      )
    })
}

function status(): Command {
  return new AdminCommand('status')
    .description('list the reassignments in progress')
    .connected(async ({ admin, globals }) => {
      printRows(globals, await admin.listPartitionReassignments(), columns)
    })
}

function cancel(): Command {
  return new AdminCommand('cancel')
    .description('cancel all reassignments in progress and keep the original replicas')
    .connected(async ({ admin }) => {
      const moving = await admin.listPartitionReassignments()
      const cancelled = moving.map(({ topic, partition }) => ({
        topic,
        partition,
        replicas: null,
      }))
      await admin.alterPartitionReassignments(cancelled)
      printStatus(`${counted(moving.length, 'reassignment')} cancelled`)
    })
}

function unthrottle(): Command {
  return new AdminCommand('unthrottle')
    .description('remove replication throttles left by an interrupted --throttle command')
    .connected(async ({ admin }) => {
      const topics = await liftThrottles(admin)
      printStatus(
        topics.length === 0 ? 'nothing was throttled' : `${topics.join(', ')}: throttle removed`,
      )
    })
}
