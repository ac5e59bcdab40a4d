// klamm broker: runs one broker of a multi-host cluster in the foreground; also lists, drains and
// unregisters brokers.

import { flushCompileCache } from '@klamm/base/compile-cache'
import { addressText, ConfigError } from '@klamm/base/env'
import { nodeClock, nodeModule } from '@klamm/base/node'
import { configureOwnProcess } from '@klamm/base/own-process'
import type { Admin } from '@klamm/client'
import type { BrokerSettings } from '@klamm/node'
import { Command } from 'commander'
import { duration, nonNegativeInteger } from '../arguments.ts'
import { parseConfigFile, warn } from '../config-file.ts'
import { Exit } from '../exit-codes.ts'
import { noticeLimitedView } from '../inspect.ts'
import { type ThrottleOption, throttleOption } from '../options.ts'
import { exitWith, printRows, printStatus, write } from '../output.ts'
import { progressOf, reassignmentsContinueNotice } from '../progress.ts'
import { stopSignal } from '../stop-signal.ts'
import { AdminCommand } from './admin-command.ts'

/** Fits the 30 s after which most platforms kill a process, with time to flush. In ms. */
const defaultHandOverMs = 25_000

interface RunOptions {
  readonly config?: string
  readonly handOverTimeout?: number
}

export function brokerCommand(): Command {
  return new Command('broker')
    .description('run one broker of a multi-host cluster; list, drain and remove brokers')
    .option(
      '--config <file>',
      'run a broker with this config file; KLAMM_BROKER_* environment variables override its ' +
        'settings and can be used instead of it (see docs/run/several-machines.md)',
    )
    .option(
      '--hand-over-timeout <duration>',
      'how long a stopping broker may hand its data and leaderships to the others (default: 25s)',
      duration,
    )
    .addCommand(list())
    .addCommand(drain())
    .addCommand(remove())
    .action(
      async ({ config, handOverTimeout = defaultHandOverMs }: RunOptions, command: Command) => {
        const hasVariables = Object.keys(process.env).some(name => name.startsWith('KLAMM_BROKER_'))
        if (config === undefined && !hasVariables) command.help({ error: true })
        await runBroker(config, handOverTimeout)
      },
    )
}

function list(): Command {
  return new AdminCommand('ls')
    .alias('list')
    .description('list the brokers with their replica and leader counts')
    .connected(async ({ admin, globals, kafka }) => {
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
      const disks = await disksOf(admin)
      const rows = brokers.map(broker => ({
        ...broker,
        ...disks.get(broker.brokerId),
        isController: broker.brokerId === controllerId,
        replicas: replicas.get(broker.brokerId) ?? 0,
        leaders: leaders.get(broker.brokerId) ?? 0,
      }))
      printRows(globals, rows, [
        { title: 'BROKER', cell: row => row.brokerId },
        { title: 'ADDRESS', cell: row => `${row.host}:${row.port}` },
        { title: 'ZONE', cell: row => row.rack },
        { title: 'STATE', cell: row => (row.isFenced ? 'offline' : 'online') },
        { title: 'REPLICAS', cell: row => row.replicas },
        { title: 'LEADERS', cell: row => row.leaders },
        { title: 'CONTROLLER', cell: row => (row.isController ? 'yes' : '') },
        { title: 'DISK', cell: diskText },
      ])
      await noticeLimitedView(kafka)
    })
}

function drain(): Command {
  return new AdminCommand('drain')
    .description('move all replicas off a broker, before decommissioning it')
    .argument('<broker>', 'the broker id', nonNegativeInteger)
    .addOption(throttleOption())
    .connected(async ({ admin }, brokerId: number, options: ThrottleOption) => {
      const { brokers } = await admin.describeCluster({ includeFenced: true })
      if (!brokers.some(broker => broker.brokerId === brokerId))
        throw exitWith('notFound', `broker ${brokerId} does not exist`)
      await drainBroker(admin, brokerId, options)
      printStatus(`broker ${brokerId} is drained`)
    })
}

function remove(): Command {
  return new AdminCommand('remove')
    .description('decommission a stopped broker: reassign its replicas and unregister it')
    .argument('<broker>', 'the broker id', nonNegativeInteger)
    .addOption(throttleOption())
    .connected(async ({ admin }, brokerId: number, options: ThrottleOption) => {
      const { brokers } = await admin.describeCluster()
      // A running broker cannot be unregistered, because it would register again immediately.
      if (brokers.some(broker => broker.brokerId === brokerId))
        throw new ConfigError(`broker ${brokerId} is running: stop it first`)
      await drainBroker(admin, brokerId, options)
      const { forgetBroker } = await import('@klamm/cluster/moves')
      await forgetBroker(admin, brokerId)
      printStatus(`broker ${brokerId} is unregistered`)
    })
}

async function drainBroker(admin: Admin, brokerId: number, options: ThrottleOption): Promise<void> {
  const { emptyBroker } = await import('@klamm/cluster/moves')
  using progress = progressOf(`draining broker ${brokerId}`, reassignmentsContinueNotice)
  await emptyBroker(admin, brokerId, { ...options, onMoved: progress.moved })
}

async function runBroker(path: string | undefined, handOverMs: number): Promise<void> {
  const isStopping = stopSignal(process, nodeClock.monotonicMs)
  // Imported lazily: this loads the whole broker, which no other command needs.
  const { brokerSettings, readBrokerFile, readEnvironment, startHostBroker, withOwnAddress } =
    await import('@klamm/node')
  const { misnamedVariables } = await import('@klamm/node/settings/broker-environment')
  for (const warning of misnamedVariables(process.env)) warn(warning)
  // Write the compile cache now: Node writes it only on a clean exit, so a crash would lose it.
  flushCompileCache()
  // Load these modules before `configureOwnProcess` changes V8's flags, because V8 recompiles any
  // module that is loaded after the change. The metrics endpoint and `listen` need them later.
  nodeModule('http')
  nodeModule('cluster')
  configureOwnProcess()
  const environment = readEnvironment(process.env, warn)
  const settings = await withOwnAddress(
    path === undefined
      ? brokerSettings({ environment })
      : parseConfigFile(path, text => readBrokerFile(text, environment)),
  )
  const stopped = new AbortController()
  const failure = Promise.withResolvers<never>()
  failure.promise.catch(() => undefined)
  let isClean = true
  void isStopping.then(() => stopped.abort())
  try {
    const broker = await startHostBroker(settings, {
      signal: stopped.signal,
      onFailure: error => failure.reject(error),
    })
    try {
      await Promise.race([broker.ready(), isStopping, failure.promise])
      if (!stopped.signal.aborted)
        write(`ready: broker ${broker.ids?.brokerId} on ${advertisedAddressesOf(settings)}`)
      await Promise.race([isStopping, failure.promise])
    } finally {
      isClean = (await broker.stop(handOverMs)) === undefined
    }
  } catch (error) {
    // A stop signal while waiting for the other brokers is not a failure.
    if (!stopped.signal.aborted || error !== stopped.signal.reason) throw error
  }
  // The broker has logged what it left behind.
  if (!isClean) throw new Exit('failed')
}

/** The advertised addresses of the listeners. */
function advertisedAddressesOf({ listeners, peers }: BrokerSettings): string {
  if (listeners.length === 0) return addressText(peers.advertised)
  return listeners
    .map(({ host, port, advertised = { host, port } }) =>
      addressText({ kind: 'tcp', ...advertised }),
    )
    .join(', ')
}

/** `broker ls` shows no disk for a broker that takes longer than this to respond, in ms. */
const diskTimeoutMs = 2_000

interface Disk {
  readonly totalBytes?: number
  readonly freeBytes?: number
}

/** Omits brokers that do not report a real size to the user. */
async function disksOf(admin: Admin): Promise<Map<number, Disk>> {
  const options = { timeoutMs: diskTimeoutMs, failures: 'return' } as const
  const disks = new Map<number, Disk>()
  for (const { key, value } of await admin.describeLogDirs({ partitions: [] }, options)) {
    const dirs = value?.logDirs.filter(dir => dir.totalBytes > 0) ?? []
    const totalBytes = dirs.reduce((sum, dir) => sum + dir.totalBytes, 0)
    const freeBytes = dirs.reduce((sum, dir) => sum + dir.usableBytes, 0)
    if (totalBytes > 0 && totalBytes < Number.MAX_SAFE_INTEGER)
      disks.set(key, { totalBytes, freeBytes })
  }
  return disks
}

function diskText({ totalBytes, freeBytes }: Disk): string | undefined {
  if (totalBytes === undefined || freeBytes === undefined) return undefined
  const free =
    freeBytes < 1e9 ? `${Math.floor(freeBytes / 1e6)} MB` : `${(freeBytes / 1e9).toFixed(1)} GB`
  return `${free} free, ${Math.round(100 - (100 * freeBytes) / totalBytes)}% used`
}
