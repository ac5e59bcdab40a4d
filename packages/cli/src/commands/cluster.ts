// klamm cluster: cluster information, health checks, the metadata quorum and feature upgrades.

import { uuidFrom } from '@klamm/base'
import { systemRandom } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import { Command } from 'commander'
import { noticeLimitedView } from '../inspect.ts'
import { isHumanReadable, printFields, printRows, printStatus, write } from '../output.ts'
import { AdminCommand } from './admin-command.ts'
import { autopilotCommand } from './cluster-autopilot.ts'
import { acceptLossCommand, healthCommand } from './cluster-health.ts'
import { initCommand } from './cluster-init.ts'
import { upgradeCommand } from './cluster-upgrade.ts'

export function clusterCommand(): Command {
  return new Command('cluster')
    .description('show cluster information, health and quorum; upgrade features')
    .addCommand(info())
    .addCommand(healthCommand())
    .addCommand(acceptLossCommand())
    .addCommand(quorum())
    .addCommand(autopilotCommand())
    .addCommand(upgradeCommand())
    .addCommand(initCommand())
    .addCommand(newId())
}

function info(): Command {
  return new AdminCommand('info')
    .description('show the cluster id, controller, brokers, and topic and partition counts')
    .connected(async ({ admin, globals, kafka }) => {
      const [{ clusterId, controllerId, brokers }, sizes] = await Promise.all([
        admin.describeCluster(),
        countTopicsAndPartitions(admin),
      ])
      const ids = brokers.map(({ brokerId }) => brokerId)
      printFields(globals, { clusterId, controller: controllerId, brokers: ids, ...sizes })
      await noticeLimitedView(kafka)
    })
}

async function countTopicsAndPartitions(
  admin: Admin,
): Promise<{ topics: number; partitions: number }> {
  let topics = 0
  let partitions = 0
  for await (const topic of admin.topics()) {
    topics += 1
    partitions += topic.partitions.length
  }
  return { topics, partitions }
}

function quorum(): Command {
  return new AdminCommand('quorum')
    .description('show the voters and observers of the metadata quorum and their log end offsets')
    .connected(async ({ admin, globals }) => {
      const { leaderId, leaderEpoch, highWatermark, voters, observers } =
        await admin.describeQuorum()
      const rows = [
        ...voters.map(replica => ({ ...replica, role: 'voter' })),
        ...observers.map(replica => ({ ...replica, role: 'observer' })),
      ]
      printRows(globals, rows, [
        { title: 'BROKER', cell: row => row.replicaId },
        { title: 'ROLE', cell: row => (row.replicaId === leaderId ? 'leader' : row.role) },
        { title: 'END', cell: row => row.logEndOffset },
        { title: 'DIRECTORY', cell: row => row.replicaDirectoryId },
      ])
      if (isHumanReadable(globals))
        printStatus(`leader epoch ${leaderEpoch}, high watermark ${highWatermark}`)
    })
}

function newId(): Command {
  return new Command('new-id')
    .description('generate an id for a new multi-host cluster; see docs/run/several-machines.md')
    .action(() => write(uuidFrom(systemRandom())))
}
