// Starts the MSK API: locks its home directory, opens its port and resumes its clusters.
//
//    <home>/msk.json           clusters, operations and configurations, see model/state.ts
//    <home>/ca.pem, broker.pem the CA for clients to trust; the brokers' key and certificate
//    <home>/clusters/<id>/     one provisioned cluster
//    <home>/objects/<id>/      its tiered records

import { mkdir, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { getRequestListener } from '@hono/node-server'
import { type Clock, ConfigError, StorageError } from '@klamm/base/env'
import {
  type ApplicationLogger,
  checkNotWindows,
  createLogger,
  isLoopback,
  lockDirectory,
  nodeClock,
  systemRandom,
} from '@klamm/base/node'
import { levelOf, logWriter } from '@klamm/node/config/application-logger'
import { validationError } from '@klamm/node/config/yaml/validation-error'
import { TemporaryDirectory } from '@klamm/node/directory/temporary-directory'
import { openKeysFile } from '@klamm/node/iam'
import { ProvisionedCluster } from '@klamm/provision'
import { z } from 'zod'
import type { Services } from './api/route.ts'
import { usersOf } from './api/secrets.ts'
import { adminUsers } from './home/admins.ts'
import { ensureCertificates } from './home/certificates.ts'
import { SecretsFile } from './home/secrets-file.ts'
import { StateStore } from './home/state-store.ts'
import { portsPerCluster } from './model/ports.ts'
import { provisionSpecOf } from './model/provision-spec.ts'
import type { Provisioned } from './run/cluster-runner.ts'
import { Clusters } from './run/clusters.ts'
import { newApp } from './server/app.ts'
import { listen } from './server/listen.ts'

/** Options of `startMsk`. */
export interface MskOptions {
  /** The port that the API listens on. Default: 0, which picks a free port. */
  readonly port?: number | undefined
  /** The address of the API. Default: 127.0.0.1. A non-loopback address requires `keysFile`. */
  readonly host?: string | undefined
  /** Where clusters are stored. Default: a temporary directory, which `close` removes. */
  readonly home?: string | undefined
  /**
   * A file of AWS access keys. Clients need one of these keys to call the API, and to use IAM
   * authentication with the brokers. Without this file, any key is accepted unverified.
   */
  readonly keysFile?: string | undefined
  /** A YAML or JSON file with the SCRAM secrets that can be associated with clusters. */
  readonly secretsFile?: string | undefined
  /**
   * The users to whom no ACL applies, in every cluster. Each is the name of a user in `keysFile` or
   * `secretsFile`, or an access key id.
   */
  readonly admins?: readonly string[] | undefined
  /**
   * Accepts the settings that Klamm lacks and no Kafka client can observe: a KMS key, log delivery
   * and any Kafka version. They are stored and described, with a warning. Default: false.
   */
  readonly storeUnsupported?: boolean | undefined
  /**
   * Refuses requests and IAM logins that Amazon MSK refuses, although Klamm could serve them.
   * Default: false.
   */
  readonly strict?: boolean | undefined
  /** Gives clients only the APIs and features of each cluster's Kafka version. Default: false. */
  readonly limitToVersion?: boolean | undefined
  /** Each cluster uses the first block of 200 free ports at or above this port. Default: 20000. */
  readonly brokerPort?: number | undefined
  /** A logger such as pino, winston or `console`. Default: lines of JSON on standard error. */
  readonly logger?: ApplicationLogger | undefined
  /** The minimum level that the server logs. Default: the level of `logger`, or `warn`. */
  readonly logLevel?: 'debug' | 'info' | 'warn' | 'error' | 'silent' | undefined
}

/** A running MSK API, as `startMsk` returns it. */
export interface MskServer extends AsyncDisposable {
  /** The URL to pass to AWS SDK clients as `endpoint`, such as `http://127.0.0.1:9400`. */
  readonly endpoint: string
  /** The path of the CA certificate that Kafka clients must trust, in PEM. */
  readonly caFile: string
  /** Closes the port, lets running operations finish and stops all brokers. */
  close(): Promise<void>
}

const path = z
  .string()
  .min(1)
  .transform(given => resolve(given))
  .optional()

const optionsSchema = z.strictObject({
  port: z.int().min(0).max(65_535).default(0),
  host: z.string().min(1).default('127.0.0.1'),
  home: path,
  keysFile: path,
  secretsFile: path,
  admins: z
    .array(
      z
        .string()
        .trim()
        .regex(/^[^;]+$/, 'must be one user name or access key id'),
    )
    .default([]),
  storeUnsupported: z.boolean().default(false),
  strict: z.boolean().default(false),
  limitToVersion: z.boolean().default(false),
  brokerPort: z
    .int()
    .min(1_024)
    .max(65_536 - portsPerCluster)
    .default(20_000),
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).optional(),
  logger: z.unknown().optional(),
})

/**
 * Serves the API of Amazon MSK. Resolves when the stored clusters are running again, or after 30
 * seconds. Rejects with ConfigError if an option or file is invalid, or if the port or the home
 * directory is already in use.
 */
export function startMsk(options: MskOptions = {}): Promise<MskServer> {
  return startMskWith(options, nodeClock, (home, id) => {
    const cluster = new ProvisionedCluster(home, id)
    // Without `options.home`, the clusters live in a temporary directory. No later server could
    // find their brokers there, so the brokers must stop when this process exits.
    if (options.home === undefined) cluster.stopWithThisProcess()
    return cluster
  })
}

/** Like `startMsk`, but the caller supplies the clock and the provisioner. */
export async function startMskWith(
  options: MskOptions,
  clock: Clock,
  provisionedIn: (home: string, id: string) => Provisioned,
): Promise<MskServer> {
  checkNotWindows('the MSK API')
  const { port, host, keysFile, secretsFile, brokerPort, logLevel, ...rest } = checked(options)
  const level = logLevel ?? levelOf(options.logger) ?? 'warn'
  const log = createLogger({ level, destination: { write: logWriter(options.logger) } })
  const keys = keysFile === undefined ? undefined : openKeysFile(keysFile, log)
  const secrets = secretsFile === undefined ? undefined : new SecretsFile(secretsFile, log)
  await using stack = new AsyncDisposableStack()
  const home = rest.home ?? join(stack.use(await TemporaryDirectory.create()).path, 'msk')
  const provisioned = (id: string) => provisionedIn(join(home, 'clusters'), id)
  // Create a handle for a dummy cluster id. If the home path is too long for a cluster's Unix
  // socket, this throws at startup instead of at the first CreateCluster request.
  provisioned('0'.repeat(12))
  stack.use(await lockHome(home))
  const store = stack.use(await StateStore.open(join(home, 'msk.json')))
  const { caFile, keystore } = await ensureCertificates(home, clock.wallMs())
  const { storeUnsupported, strict, limitToVersion } = rest
  const admins = adminUsers(rest.admins, keys, secrets, log)
  const inputs = { keystore, keysFile, admins, strict, limitToVersion }
  const objectsOf = (id: string): string => join(home, 'objects', id)
  const specOf: Services['specOf'] = (state, cluster) =>
    provisionSpecOf(state, cluster, {
      ...inputs,
      objectsUrl: pathToFileURL(objectsOf(cluster.id)).href,
      users: usersOf(cluster, secrets),
    })
  const random = systemRandom()
  const deleteObjects = (id: string) => rm(objectsOf(id), { recursive: true, force: true })
  const prepareObjects = (id: string) => mkdir(objectsOf(id), { recursive: true, mode: 0o700 })
  const context = { store, specOf, prepareObjects, deleteObjects, clock, random, log }
  const clusters = stack.use(new Clusters({ ...context, provisioned, lowestPort: brokerPort }))
  const services = { store, clusters, specOf, secrets, random, log, storeUnsupported, strict }
  const app = newApp({ services, keys, clock })
  // By default, Hono's Node adapter would replace the application's global Request and Response.
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false })
  const { endpoint } = stack.use(await listen(host, port, listener))
  await clusters.start()
  const resources = stack.move()
  let closed: Promise<void> | undefined
  const close = (): Promise<void> => {
    closed ??= resources.disposeAsync()
    return closed
  }
  return { endpoint, caFile, close, [Symbol.asyncDispose]: close }
}

function checked(options: MskOptions): z.output<typeof optionsSchema> {
  const { data, error } = optionsSchema.safeParse(options)
  if (error !== undefined) {
    throw validationError(error.issues, options, z.toJSONSchema(optionsSchema, { io: 'input' }))
  }
  if (data.keysFile !== undefined || isLoopback(data.host)) return data
  throw new ConfigError(
    `host must be a loopback address unless keysFile (--keys) is set, got '${data.host}': ` +
      'without keys, anyone who can reach the server could create and delete clusters',
  )
}

async function lockHome(home: string): Promise<Disposable> {
  await mkdir(home, { recursive: true, mode: 0o700 })
  try {
    return lockDirectory(home)
  } catch (error) {
    if (!(error instanceof StorageError)) throw error
    const inUse = `${home} is in use by another MSK server; stop it, or choose another --home`
    throw new ConfigError(error.code === 'inUse' ? inUse : error.message, { cause: error })
  }
}
