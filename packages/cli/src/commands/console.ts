// klamm console: serves the web console for any Kafka cluster until Ctrl-C or SIGTERM.

import { ConfigError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { Kafka, KafkaError, type KafkaOptions, type PasswordSasl } from '@klamm/client'
import { startConsole } from '@klamm/console'
import { Command, Option } from 'commander'
import { nonNegativeInteger, repeated } from '../arguments.ts'
import { warn } from '../config-file.ts'
import { connect } from '../connect.ts'
import { clientOptionsOf, type GlobalOptions } from '../options.ts'
import { write } from '../output.ts'
import { type RegistryOption, registryOption, withoutCredentials } from '../schema/open-registry.ts'
import { stopSignal } from '../stop-signal.ts'
import { atTarget } from '../target.ts'

interface ConsoleOptions extends GlobalOptions, RegistryOption {
  readonly host: string
  readonly port?: number
  readonly readOnly?: true
  readonly login?: PasswordSasl['mechanism']
  readonly token: boolean
  readonly allowedHost?: readonly string[]
  readonly metricsUrl?: readonly string[]
  readonly schemaRegistryLogin?: true
}

/** The SASL mechanisms for console logins, in order of preference. */
const mechanisms = ['scram-sha-512', 'scram-sha-256', 'plain'] as const

export function consoleCommand(): Command {
  return withoutCredentials(new Command('console'))
    .description('serve the web console for a cluster and stay in the foreground')
    .option('--host <address>', 'the address to listen on', '127.0.0.1')
    .option(
      '--port <port>',
      'the port to listen on; by default 9480, or a free port if that is in use',
      nonNegativeInteger,
    )
    .option('--read-only', 'reject every change to the cluster')
    .addOption(
      new Option(
        '--login <mechanism>',
        'require users to log in with their own SASL credentials; this is the default if the ' +
          'cluster requires SASL and --command-config has no credentials',
      ).choices(mechanisms),
    )
    .option(
      '--no-token',
      'do not require an access token; allowed only if users log in (see --login). By default, ' +
        'the token is read from KLAMM_CONSOLE_TOKEN or else generated at random',
    )
    .option(
      '--allowed-host <name>',
      'an additional host name under which the console may be reached; may be repeated',
      repeated,
    )
    .option(
      '--metrics-url <url>',
      'the metrics endpoint of a Klamm cluster, used for the charts; set its token in ' +
        'KLAMM_METRICS_TOKEN; may be repeated',
      repeated,
    )
    .addOption(registryOption('the schema registry that decodes records'))
    .option(
      '--schema-registry-login',
      "send each user's own name and password to the schema registry, as Klamm's expects them",
    )
    .action((_options, command: Command) => atTarget(command, serve))
}

async function serve(options: ConsoleOptions): Promise<void> {
  const { host, port, readOnly } = options
  const kafka = { ...(await clientOptionsOf(options)), clientId: 'klamm-console' }
  const required = await requiredLogin(kafka, options)
  if (options.login !== undefined && (options.peers ?? options.network) !== undefined) {
    throw new ConfigError('--login needs a client listener with SASL, but this is a peer port')
  }
  const login = options.login ?? required
  if (!options.token && login === undefined) {
    throw new ConfigError('--no-token needs --login: otherwise any visitor could use the cluster')
  }
  const { schemaRegistry: url, schemaRegistryLogin } = options
  if (schemaRegistryLogin && (!url || login === undefined)) {
    throw new ConfigError('--schema-registry-login needs --schema-registry, and users who log in')
  }
  const isStopping = stopSignal(process, nodeClock.monotonicMs)
  await using server = await startConsole({
    kafka,
    login,
    host,
    port,
    readOnly,
    token: options.token && (process.env.KLAMM_CONSOLE_TOKEN || undefined),
    allowedHosts: options.allowedHost,
    schemaRegistry: url ? { url, auth: schemaRegistryLogin && 'login' } : undefined,
    metricsUrls: options.metricsUrl,
    metricsToken: process.env.KLAMM_METRICS_TOKEN || undefined,
  })
  if (!/^(?:localhost|::1|127\.[\d.]+)$/.test(host)) {
    warn(`the console on ${host} has no TLS: put it behind a TLS proxy, or use an SSH tunnel`)
  }
  write(`console: ${server.url}`)
  await isStopping
}

/**
 * Checks the connection. If the cluster requires credentials that the client lacks, resolves with
 * the SASL mechanism that users must log in with.
 */
async function requiredLogin(
  kafka: KafkaOptions,
  options: GlobalOptions,
): Promise<PasswordSasl['mechanism'] | undefined> {
  await using admin = new Kafka(kafka).admin()
  try {
    await connect(admin, options)
    return undefined
  } catch (error) {
    if (!KafkaError.is(error) || error.code !== 'SASL_AUTHENTICATION_FAILED') throw error
    // The error lists the mechanisms that the broker offers.
    const words = error.message.toLowerCase().split(/[\s:]/)
    const offered = mechanisms.find(mechanism => words.includes(mechanism))
    if (kafka.sasl !== undefined || offered === undefined) throw error
    return offered
  }
}
