// klamm broker: one broker of a cluster on several hosts, in the foreground; and what is done with
// the brokers of a cluster.

import { flushCompileCache } from 'node:module'
import { collectAfterStart } from '@klamm/base/collector'
import { addressText, ConfigError } from '@klamm/base/env'
import { nodeClock, nodeModule } from '@klamm/base/node'
import type { Admin } from '@klamm/client'
import type { BrokerSettings } from '@klamm/cluster/hosts'
import { Command } from 'commander'
import { whole } from '../arguments.ts'
import { parseConfigFile } from '../config-file.ts'
import { Exit } from '../exit-codes.ts'
import { type ThrottleOption, throttleOption, withAdmin } from '../options.ts'
import { printRows, say, write } from '../output.ts'
import { movesGoOn, progressOf } from '../progress.ts'
import { stopSignal } from '../stop-signal.ts'

/** How long a stopping broker tries to hand over its leaderships, in ms. */
const handOverMs = 30_000

export function brokerCommand(): Command {
  return new Command('broker')
    .description('run one broker of a cluster on several hosts; list and empty brokers')
    .option('--config <file>', 'run the broker that this file describes: see docs/hosts.md')
    .addCommand(list())
    .addCommand(drain())
    .addCommand(remove())
    .action(async ({ config }: { readonly config?: string }, command: Command) => {
      if (config === undefined) command.help({ error: true })
      await runBroker(config)
    })
}

function list(): Command {
  return new Command('ls')
    .alias('list')
    .description('the brokers, and what each has to do')
    .action((_options: object, command: Command) =>
      withAdmin(command, async (admin, globals) => {
        const { brokers, controllerId } = await admin.describeCluster({
          includeFenced: true,
        })
        const replicas = new Map<number, number>()
        const leaders = new Map<number, number>()
        for await (const { partitions } of admin.topics({ includeInternal: true })) {
          for (const partition of partitions) {
            leaders.set(partition.leaderId, (leaders.get(partition.leaderId) ?? 0) + 1)
            for (const id of partition.replicas) replicas.set(id, (replicas.get(id) ?? 0) + 1)
          }
        }
        const rows = brokers.map(broker => ({
          ...broker,
          isController: broker.brokerId === controllerId,
          replicas: replicas.get(broker.brokerId) ?? 0,
          leaders: leaders.get(broker.brokerId) ?? 0,
        }))
        printRows(globals, rows, [
          { title: 'BROKER', cell: row => row.brokerId },
          { title: 'ADDRESS', cell: row => `${row.host}:${row.port}` },
          { title: 'ZONE', cell: row => row.rack },
          { title: 'STATE', cell: row => (row.isFenced ? 'away' : 'serving') },
          { title: 'REPLICAS', cell: row => row.replicas },
          { title: 'LEADS', cell: row => row.leaders },
          { title: 'CONTROLLER', cell: row => (row.isController ? 'yes' : '') },
        ])
      }),
    )
}

function drain(): Command {
  return new Command('drain')
    .description('move everything that a broker has to the others, before it leaves')
    .argument('<broker>', 'its id', whole)
    .addOption(throttleOption())
    .action((brokerId: number, options: ThrottleOption, command: Command) =>
      withAdmin(command, async admin => {
        const { brokers } = await admin.describeCluster({ includeFenced: true })
        if (!brokers.some(broker => broker.brokerId === brokerId)) {
          say(`there is no broker ${brokerId}`)
          throw new Exit('notFound')
        }
        await emptied(admin, brokerId, options)
        say(`broker ${brokerId} has nothing any more`)
      }),
    )
}

function remove(): Command {
  return new Command('remove')
    .description('forget a broker that has left for good; the others get what it still has')
    .argument('<broker>', 'its id', whole)
    .addOption(throttleOption())
    .action((brokerId: number, options: ThrottleOption, command: Command) =>
      withAdmin(command, async admin => {
        const { brokers } = await admin.describeCluster()
        // It would register again at once.
        if (brokers.some(broker => broker.brokerId === brokerId))
          throw new ConfigError(`broker ${brokerId} is running: stop it first`)
        await emptied(admin, brokerId, options)
        const { forgetBroker } = await import('@klamm/cluster/moves')
        await forgetBroker(admin, brokerId)
        say(`broker ${brokerId} is forgotten`)
      }),
    )
}

async function emptied(admin: Admin, brokerId: number, options: ThrottleOption): Promise<void> {
  const { emptyBroker } = await import('@klamm/cluster/moves')
  using progress = progressOf(`emptying broker ${brokerId}`, movesGoOn)
  await emptyBroker(admin, brokerId, { ...options, onMoved: progress.moved })
}

async function runBroker(path: string): Promise<void> {
  const isStopping = stopSignal(process, nodeClock.monotonicMs)
  // Loads all of a broker, which no other command needs.
  const { readBrokerFile, startHostBroker } = await import('@klamm/cluster/hosts')
  // Node keeps it at an orderly end only: after a crash everything would be compiled again.
  flushCompileCache()
  // For metrics and for `listen`. What is loaded after V8 gets other flags, it compiles anew.
  nodeModule('http')
  nodeModule('cluster')
  collectAfterStart()
  const settings = parseConfigFile(path, readBrokerFile)
  const stopped = new AbortController()
  const failure = Promise.withResolvers<never>()
  failure.promise.catch(() => undefined)
  void isStopping.then(() => stopped.abort())
  try {
    const broker = await startHostBroker(settings, {
      signal: stopped.signal,
      onFailure: error => failure.reject(error),
    })
    try {
      await Promise.race([broker.ready(), isStopping, failure.promise])
      if (!stopped.signal.aborted)
        write(`ready: broker ${settings.brokerId} on ${placesOf(settings)}`)
      await Promise.race([isStopping, failure.promise])
    } finally {
      await broker.stop(handOverMs)
    }
  } catch (error) {
    // Told to stop while it waited for the others: that is no failure.
    if (!stopped.signal.aborted || error !== stopped.signal.reason) throw error
  }
}

/** Where clients are told to connect. */
function placesOf({ listeners }: BrokerSettings): string {
  return listeners
    .map(({ host, port, advertised = { host, port } }) =>
      addressText({ kind: 'tcp', ...advertised }),
    )
    .join(', ')
}
