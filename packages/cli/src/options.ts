// The options shared by all commands that connect to a cluster, and their defaults.

import { durationMs } from '@klamm/base'
import { ConfigError, type Network } from '@klamm/base/env'
import { configureOwnProcess } from '@klamm/base/own-process'
import type { Admin, Kafka, KafkaOptions } from '@klamm/client'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { positive } from './arguments.ts'
import type { OutputOptions } from './output.ts'
import type { PeerFlags, PeerLogin } from './peer-login.ts'

export interface GlobalOptions extends OutputOptions, PeerFlags {
  readonly brokers: string
  readonly commandConfig?: string
  readonly dataDirectory?: string
  readonly timeout: number
  /** Set by `atTarget` if `brokers` are peer ports. */
  readonly peers?: PeerLogin
  /** Set by `atTarget` if `brokers` stands for the development broker of the workspace. */
  readonly network?: Network | undefined
}

export const defaultBrokers = '127.0.0.1:9092'

export function addGlobalOptions(program: Command): Command {
  return program
    .hook('preAction', (_program, command) => rejectStrayFlags(command))
    .addOption(
      new Option('-b, --brokers <list>', 'bootstrap servers: host:port, separated by commas')
        .env('KLAMM_BROKERS')
        .default(defaultBrokers),
    )
    .addOption(
      new Option(
        '--command-config <file>',
        'a Kafka client properties file with TLS and SASL settings',
      ).env('KLAMM_COMMAND_CONFIG'),
    )
    .addOption(
      new Option(
        '--peers-secret-file <file>',
        "connect to peer ports with the cluster's peers.secret, which this file or the variable " +
          'KLAMM_PEERS_SECRET holds',
      ).env('KLAMM_PEERS_SECRET_FILE'),
    )
    .option(
      '--broker-config <file>',
      "connect to peer ports with the addresses and credentials in a broker's config file",
    )
    .option(
      '--data-directory <directory>',
      'connect to the peer port of the broker that startBroker runs on this directory',
    )
    .addOption(
      new Option(
        '--format <format>',
        'output format; by default table on a terminal, otherwise json',
      )
        .choices(['table', 'json'])
        .env('KLAMM_FORMAT'),
    )
    .addOption(
      new Option(
        '--timeout <seconds>',
        'how long to wait for a response from the cluster, such as 15, 5s or 2m',
      )
        .argParser(seconds)
        .default(15),
    )
}

/** The commands that have their own data directory or broker file, and connect to nothing. */
const local =
  /^klamm (?:up|test|broker|recover|restore|backup (?:ls|verify)|(?:provision|msk|log|fault) .*)$/

/** Ignoring these flags would let such a command work on another directory than the user meant. */
function rejectStrayFlags(command: Command): void {
  const { dataDirectory, brokerConfig } = command.optsWithGlobals<GlobalOptions>()
  const name = nameOf(command)
  // Without a directory, it connects to a running broker.
  if (name === 'klamm recover' && command.args.length === 0) return
  if ((dataDirectory ?? brokerConfig) === undefined || !local.test(name)) return
  const flag = dataDirectory === undefined ? '--broker-config' : '--data-directory'
  throw new InvalidArgumentError(`${flag} is for commands that connect; see \`${name} --help\``)
}

/** The full name of a command as typed, such as `klamm topic create`. */
export function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`
}

function seconds(text: string): number {
  const value = Number(text) || (durationMs(text) ?? 0) / 1_000
  if (value > 0 && value <= 86_400) return value
  const expected = 'a number of seconds up to 86400, or a duration such as 5s'
  throw new ConfigError(`--timeout must be ${expected}, got '${text}'`)
}

export interface ThrottleOption {
  readonly throttle?: number
}

/** The --throttle option of the commands that reassign partitions. */
export function throttleOption(): Option {
  return new Option(
    '--throttle <bytes>',
    'limit reassignment traffic to this many bytes per second per broker',
  ).argParser(positive)
}

export function logLevelOption(stream: 'output' | 'error', level: 'warn' | 'error'): Option {
  return new Option('--log-level <level>', `the minimum level logged to standard ${stream}`)
    .choices(['debug', 'info', 'warn', 'error', 'silent'])
    .default(level)
}

export type ConnectionOptions = Pick<
  GlobalOptions,
  'brokers' | 'commandConfig' | 'timeout' | 'peers' | 'network'
>

/** Imports the client lazily, because starting a cluster does not need it. */
async function kafkaOf(command: Command, options: ConnectionOptions): Promise<Kafka> {
  const { Kafka } = await import('@klamm/client')
  configureOwnProcess()
  // Only the client knows that a setting will not last, or that a retry changes the order.
  const warns = / (queue|subscription) /.test(nameOf(command))
  return new Kafka({ ...(await clientOptionsOf(options)), logger: warns ? 'warn' : 'silent' })
}

export async function clientOptionsOf(options: ConnectionOptions): Promise<KafkaOptions> {
  const { brokers, timeout } = options
  return {
    ...(await loginOf(options)),
    brokers,
    clientId: 'klamm-cli',
    // A command reports its own failures.
    logger: 'silent',
    connectionTimeoutMs: 3_000,
    requestTimeoutMs: timeout * 1_000,
  }
}

async function loginOf(options: ConnectionOptions): Promise<Partial<KafkaOptions>> {
  const { brokers, commandConfig, peers, network } = options
  if (network !== undefined) return { env: { network } }
  if (peers !== undefined) {
    const { peerClientNetwork } = await import('./peer-client.ts')
    return { env: { network: await peerClientNetwork(peers, brokers) } }
  }
  if (commandConfig === undefined) return {}
  return (await import('./command-config.ts')).readCommandConfig(commandConfig)
}

/**
 * Returns --timeout in ms if the user specified it, and otherwise undefined. Without an explicit
 * timeout, long-running commands keep waiting during an outage.
 */
export function explicitTimeoutMs(command: Command): number | undefined {
  const isGiven = command.getOptionValueSourceWithGlobals('timeout') === 'cli'
  return isGiven ? command.optsWithGlobals<GlobalOptions>().timeout * 1_000 : undefined
}

/**
 * Connects to the cluster given on the command line, then runs `use`. With `isWaiting`, refused
 * connections are retried, because the cluster may be starting.
 */
export async function withAdmin<T>(
  command: Command,
  use: (admin: Admin, options: GlobalOptions, kafka: Kafka) => Promise<T>,
  how: { readonly isWaiting?: boolean | undefined; readonly mayBeStarting?: boolean } = {},
): Promise<T> {
  const { atTarget } = await import('./target.ts')
  const { connect } = await import('./connect.ts')
  return await atTarget(command, async options => {
    const kafka = await kafkaOf(command, options)
    await using admin = kafka.admin()
    await connect(admin, { ...options, ...how })
    return await use(admin, options, kafka)
  })
}
