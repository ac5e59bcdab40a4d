// klamm leader: preferred and unclean leader elections.

import type { Admin, TopicPartition } from '@klamm/client'
import { Command } from 'commander'
import { counted, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

export function leaderCommand(): Command {
  return new Command('leader').description('run partition leader elections').addCommand(
    new AdminCommand('elect')
      .description('elect the preferred leaders of these topics, or of all topics')
      .argument('[topics...]')
      .option(
        '--unclean',
        'allow out-of-sync replicas to become leaders of offline partitions; records may be lost',
      )
      .connected(async ({ admin }, topics: string[], options: { readonly unclean?: true }) => {
        const partitions = await partitionsOf(admin, topics)
        const electionType = options.unclean ? 'unclean' : 'preferred'
        await admin.electLeaders({ partitions, electionType })
        printStatus(`leader election completed for ${counted(partitions.length, 'partition')}`)
      }),
  )
}

async function partitionsOf(admin: Admin, topics: readonly string[]): Promise<TopicPartition[]> {
  const names = topics.length === 0 ? await admin.listTopics({ includeInternal: true }) : topics
  const described = await admin.describeTopics(names)
  return described.flatMap(({ topic, partitions }) =>
    partitions.map((_, partition) => ({ topic, partition })),
  )
}
