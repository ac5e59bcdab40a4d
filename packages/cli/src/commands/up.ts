// klamm up: runs a cluster on this machine in the foreground, until Ctrl-C or SIGTERM.

import { ConfigError } from '@klamm/base/env'
import { type ApplicationLogger, nodeClock, readTextFile, standardOutput } from '@klamm/base/node'
import { configureOwnProcess } from '@klamm/base/own-process'
import { type Tuning, tuningOf } from '@klamm/broker/config'
import { type Cluster, type ClusterSpec, startCluster } from '@klamm/cluster'
import { type ConsoleServer, startConsole } from '@klamm/console'
import type { ControlAccess } from '@klamm/testing'
import { Command, InvalidArgumentError, Option } from 'commander'
import { nonNegativeInteger, parseNameValue } from '../arguments.ts'
import { warn } from '../config-file.ts'
import { logLevelOption } from '../options.ts'
import { write } from '../output.ts'
import { stopSignal } from '../stop-signal.ts'
import { parseUsersFile, type User } from '../users-file.ts'

interface UpOptions extends Readonly<Tuning> {
  readonly data: string
  readonly port: number
  readonly zones: number
  readonly brokersPerZone: number
  readonly mode: 'inline' | 'worker' | 'process'
  readonly durability: 'fsync' | 'os' | 'memory'
  readonly logLevel: NonNullable<ClusterSpec['logLevel']>
  readonly metricsPort?: number
  readonly schemaRegistryPort?: number
  readonly schemaRegistryBehindProxy?: true
  readonly console: boolean
  readonly consolePort?: number
  readonly control?: true | number
  readonly memory?: string
  readonly backup?: string
  readonly restoreIfEmpty?: true
  readonly config?: Readonly<Record<string, string>>
  readonly users?: string
  readonly allowUnauthenticated?: true
}

export function upCommand(): Command {
  return new Command('up')
    .alias('start')
    .description('start a cluster on this machine and stay in the foreground')
    .option('--data <directory>', 'the data directory', './data')
    .option(
      '--port <port>',
      'port of the first broker; the other brokers use the following ports',
      nonNegativeInteger,
      9092,
    )
    .option('--zones <count>', 'number of zones', nonNegativeInteger, 3)
    .option('--brokers-per-zone <count>', 'brokers in each zone', nonNegativeInteger, 1)
    .addOption(modeOption())
    .addOption(
      new Option('--durability <level>', 'where a record is stored before it is acknowledged')
        .choices(['fsync', 'os', 'memory'])
        .default('fsync'),
    )
    .addOption(logLevelOption('output', 'warn'))
    .option(
      '--metrics-port <port>',
      'port of the metrics and health endpoints; 9404 by default, if it is free',
      nonNegativeInteger,
    )
    .option(
      '--console-port <port>',
      'port of the web console; by default 9480, or a free port if that is in use',
      nonNegativeInteger,
    )
    .option(
      '--schema-registry-port <port>',
      'serve a schema registry on this port, usually 8081; the other brokers use the following ports',
      nonNegativeInteger,
    )
    .option(
      '--schema-registry-behind-proxy',
      'allow registry logins without TLS, because a proxy adds it',
    )
    .option('--no-console', 'do not serve the web console')
    .addOption(controlOption())
    .option(
      '--slow-request-ms <ms>',
      'log requests that take longer than this',
      nonNegativeInteger,
      1_000,
    )
    .option(
      '--memory <size>',
      "each broker's memory budget, such as 512MiB; by default its part of half the machine",
    )
    .option('--backup <url>', 'back up continuously to s3://bucket/prefix or file:///path')
    .addOption(new Option('--restore-if-empty', 'is refused').hideHelp())
    .addOption(new Option('--backup-history <id>', 'has no effect').hideHelp())
    .option('-c, --config <name=value>', 'a Kafka broker config; may be repeated', parseNameValue)
    .addOption(
      new Option(
        '--users <file>',
        'require authentication; the file lists the users, one name:password per line. ' +
          'The first user is the super user unless super.users is set',
      ).env('KLAMM_USERS_FILE'),
    )
    .option('--allow-unauthenticated', 'allow non-loopback listeners without authentication')
    .action(up)
}

function modeOption(): Option {
  const what = 'run all brokers in one event loop, or each in its own worker thread or process'
  return new Option('--mode <mode>', what)
    .choices(['inline', 'worker', 'process'])
    .default('worker')
}

function controlOption(): Option {
  const purpose = 'serve the control API for fault injection in tests; by default on a free port'
  return new Option('--control [port]', purpose).argParser(nonNegativeInteger)
}

/**
 * Returns a logger that writes to standard output. The default logger of an embedded cluster writes
 * to standard error instead.
 */
function outputLogger(): ApplicationLogger {
  const output = standardOutput()
  const at = (level: string) => (fields: object, message: string) =>
    output.write(`${JSON.stringify({ level, time: nodeClock.wallMs(), ...fields, message })}\n`)
  return {
    messageFirst: false,
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
  }
}

async function up(options: UpOptions): Promise<void> {
  const users = options.users === undefined ? [] : readUsers(options.users)
  const config = { ...superUserConfig(users, options.config), ...options.config }
  const isStopping = stopSignal(process, nodeClock.monotonicMs)
  const { durability, data, backup } = options
  if (options.restoreIfEmpty) {
    throw new InvalidArgumentError(
      'with --restore-if-empty, runs that overlap would lose writes: use "klamm broker" with ' +
        'backup.restoreIfEmpty, or end the old run and call "klamm restore URL --data DIR" first',
    )
  }
  const cluster = await startCluster({
    mode: options.mode,
    zones: options.zones,
    brokersPerZone: options.brokersPerZone,
    port: options.port,
    durability,
    ...(durability === 'memory' ? {} : { dataDirectory: data }),
    logLevel: options.logLevel,
    logger: outputLogger(),
    memory: options.memory,
    backup,
    ...tuningOf(options),
    schemaRegistry: options.schemaRegistryPort !== undefined && {
      port: options.schemaRegistryPort,
      behindProxy: options.schemaRegistryBehindProxy,
    },
    supervise: true,
    config,
    users,
    ...(options.allowUnauthenticated && { allowUnauthenticated: true }),
  })
  configureOwnProcess()
  try {
    await cluster.serveMetrics(options.metricsPort)
    await using web = await serveConsole(cluster, options)
    await using control = await controlOf(cluster, options)
    const ready = await Promise.race([cluster.ready().then(() => true), isStopping])
    if (ready === true) {
      announce(cluster, web, control?.access, options)
      const loss = await Promise.race([isStopping, cluster.lost])
      if (loss instanceof Error) throw loss
    }
  } finally {
    await cluster.close()
  }
}

/**
 * Starts the web console. Fault injection is enabled only for development clusters, which other
 * hosts cannot reach.
 */
async function serveConsole(
  cluster: Cluster,
  options: UpOptions,
): Promise<ConsoleServer | undefined> {
  const { isRestricted, isLoopbackOnly, login } = cluster.localAccess()
  // On a cluster with restricted access, the console must not let visitors bypass the ACLs. So
  // visitors must log in to the console, which needs a SCRAM or PLAIN listener. Without such a
  // listener, the user has to run `klamm console --command-config` with explicit credentials.
  const isUnusable = isRestricted && login === undefined
  if (!options.console || (isUnusable && options.consolePort === undefined)) return undefined
  if (isUnusable) {
    const advice = 'use `klamm console --command-config FILE`'
    throw new ConfigError(`--console-port: login requires a SCRAM or PLAIN listener; ${advice}`)
  }
  const port = options.consolePort
  return await startConsole({ cluster, port, faults: isLoopbackOnly, logger: outputLogger() })
}

/** Like the console's fault injection, the control API is only for development clusters. */
async function controlOf(cluster: Cluster, { control }: UpOptions) {
  if (control === undefined) return undefined
  if (!cluster.localAccess().isLoopbackOnly) {
    throw new ConfigError('--control is for development: all listeners must be on loopback')
  }
  const { helpersOf } = await import('@klamm/testing/internal/test-cluster/test-cluster')
  const { serveControl } = await import('@klamm/testing/internal/test-cluster/control/server')
  const port = control === true ? undefined : control
  const token = process.env.KLAMM_CONTROL_TOKEN || undefined
  return await serveControl({ cluster, helpers: helpersOf(cluster) }, { port, token })
}

/**
 * Returns a config that makes the first user the super user, unless `super.users` is set. Without a
 * super user, no client could create the first ACL.
 */
function superUserConfig(
  [first]: readonly User[],
  config: UpOptions['config'],
): Record<string, string> {
  if (first === undefined || config?.['super.users'] !== undefined) return {}
  if (first.name.includes(';')) {
    throw new ConfigError(
      "--users: the name of the first user must not contain ';', because that user is added to " +
        'super.users',
    )
  }
  return { 'super.users': `User:${first.name}` }
}

function readUsers(path: string): User[] {
  const { users, warnings } = parseUsersFile(readTextFile(path), path)
  for (const warning of warnings) warn(warning)
  return [...users]
}

function announce(
  cluster: Cluster,
  web: ConsoleServer | undefined,
  control: ControlAccess | undefined,
  { mode, durability, data }: UpOptions,
): void {
  const kept = durability === 'memory' ? 'data is not persisted' : `data in ${data}`
  for (const { brokerId, zone, listeners } of cluster.brokers) {
    const isOne = listeners.length === 1
    const places = listeners.map(({ name, host, port }) => {
      return isOne ? `${host}:${port}` : `${name}://${host}:${port}`
    })
    write(`broker ${brokerId} in ${zone}: ${places} (${mode}, ${durability}, ${kept})`)
  }
  if (cluster.metricsUrl !== undefined) write(`metrics: ${cluster.metricsUrl}/metrics`)
  if (web !== undefined) write(`console: ${web.url}`)
  const [registry] = cluster.schemaRegistryUrls
  if (registry !== undefined) write(`schema registry: ${registry}`)
  if (control !== undefined) {
    // A token from the environment is a secret of the user's, which must not reach a log.
    const token = process.env.KLAMM_CONTROL_TOKEN ? '' : ` KLAMM_CONTROL_TOKEN=${control.token}`
    write(`control: export KLAMM_CONTROL_URL=${control.url}${token}`)
  }
  write(`ready: bootstrap servers ${cluster.bootstrapServers.join(',')}`)
}
