// Runs one node in this thread: builds a real (not simulated) `Env` and opens a broker with it.

import { mkdirSync } from 'node:fs'
import {
  type Clock,
  ConfigError,
  type Logger,
  type Network,
  type StorageEngine,
  StorageError,
} from '@klamm/base/env'
import {
  createLogger,
  keepMemory,
  nodeBufferPool,
  nodeClock,
  SocketNetwork,
  systemRandom,
  systemSecrets,
  threadCpuMs,
} from '@klamm/base/node'
import {
  type Broker,
  type BrokerOptions,
  type CheckToken,
  type Interceptor,
  type ListenerOptions,
  MemoryEngine,
  openBroker,
  openLmdbEngine,
  PooledCleaner,
  PooledRecordWorker,
  type Resumption,
  type TokenChecks,
} from '@klamm/broker'
import { type ListenerPlan, listenerValue, memoryLimits, tuningOf } from '@klamm/broker/config'
import { iamSettingsOf, mechanismsOf } from '../config/iam-listeners.ts'
import { cleartextMechanisms } from '../config/listeners.ts'
import { clearFirstStartMarker, isFirstStart } from '../directory/first-start.ts'
import { fullDiskAdvice } from '../directory/full-disk.ts'
import { placeOf } from '../directory/place.ts'
import { expiryNotices, type LoadedCertificates } from '../security/tls/expiry.ts'
import { listenError } from './listen-error.ts'
import { memoryBudget, thisMachine, youngGenerationBytes } from './memory-budget.ts'
import type { NodeOptions } from './node-options.ts'

/** The networks over which a broker is reached, apart from its client listeners. */
export interface ProcessNetworks {
  readonly peers: Network
  /** The network on which the broker accepts in-process clients, if any. */
  readonly clients?: Network
}

/** The parts of a broker's environment that the launcher provides. */
interface LauncherEnv extends ProcessNetworks, Pick<BrokerOptions, 'probePeers' | 'recoveryHost'> {
  /** Default: standard output. */
  readonly log?: Logger | undefined
  readonly interceptor?: Interceptor
  /** Wraps the storage engine, for fault injection. */
  readonly disk?: (engine: StorageEngine) => StorageEngine
  /** Default: real time. */
  readonly clock?: Clock
  readonly resumption?: Resumption | undefined
  /** See `BrokerOptions.expiryClock`. */
  readonly expiryClock?: Clock
  readonly lease?: BrokerOptions['lease']
  readonly beforeStart?: BrokerOptions['beforeStart']
  readonly onUsersApplied?: BrokerOptions['onUsersApplied']
  readonly notices?: BrokerOptions['notices']
  /** Has those of the peer network, and gets those of the listeners. */
  readonly certificates?: LoadedCertificates
  /** How long to wait for another process to unlock the data directory, in ms. Default: 0. */
  readonly lockTimeoutMs?: number
}

/** Interval between attempts to open a locked data directory, in ms. */
const pollMs = 100

/**
 * `storage` holds the data of an in-memory node across restarts. Rejects with ConfigError for
 * problems that the operator can fix.
 */
export async function openNode(
  options: NodeOptions,
  surroundings: LauncherEnv,
  onFailure: (error: unknown) => void,
  storage?: StorageEngine,
): Promise<Broker> {
  try {
    return await open(options, surroundings, onFailure, storage)
  } catch (error) {
    throw operatorError(error, options)
  }
}

async function open(
  options: NodeOptions,
  env: LauncherEnv,
  onFailure: (error: unknown) => void,
  storage: StorageEngine | undefined,
): Promise<Broker> {
  const { brokerId, clusterId, zone, directoryId, voters, listeners, firstUsers = [] } = options
  const { dataDirectory, backup, schemaRegistry: registry } = options
  const { peers, clients, interceptor, disk = same, clock = nodeClock, lockTimeoutMs = 0 } = env
  const { log = nodeLogger(options), certificates = new Map() } = env
  const memory = memoryBudget(options.memory, thisMachine())
  const config = staticConfig(options, memory.totalBytes)
  // Set up the listeners before opening the storage, so that an invalid certificate or key file
  // does not leave the data directory locked.
  const listenerOptions = await Promise.all(
    listeners.map(plan => listenerOf(plan, config, log, certificates)),
  )
  const around = { plans: listeners, listeners: listenerOptions, config, memory, log }
  const schemaRegistry =
    registry &&
    (await (await import('../registry-listener/open-registry.ts')).openRegistry(registry, around))
  const objects =
    backup && (await import('../objects/open-object-store.ts')).openObjectStore(backup)
  const openOwn = (): Promise<StorageEngine> => openStorage(options, log, options.memory.mode)
  const engine = storage ?? (await retryWhileLocked(openOwn, lockTimeoutMs))
  const limits = memoryLimits(memory)
  const buffers = nodeBufferPool(limits.spareBufferBytes)
  const broker = await openBroker(
    {
      clock,
      cpuMs: threadCpuMs,
      buffers,
      random: systemRandom(),
      secrets: systemSecrets(),
      network: new SocketNetwork(),
      peers,
      storage: disk(engine),
      objects,
      log,
    },
    {
      brokerId,
      clusterId,
      zone,
      directoryId,
      mayFormat: dataDirectory === undefined || isFirstStart(dataDirectory),
      voters,
      contacts: options.contacts,
      findsPeers: options.findsPeers,
      listeners: listenerOptions,
      inProcessNetwork: clients,
      runId: options.runId,
      firstUsers,
      declaredUsers: options.declaredUsers ?? [],
      peerEndpoint: options.peerEndpoint,
      ...tuningOf(options),
      backup: { intervalMs: backup?.intervalMs, retentionMs: backup?.retentionMs },
      interceptor,
      schemaRegistry,
      ...hooksOf(env, certificates),
      place: backup && dataDirectory !== undefined ? placeOf(dataDirectory) : undefined,
      config,
      memory,
      cleaner: new PooledCleaner(),
      recordWorker: new PooledRecordWorker(),
      onFailure,
    },
  )
  if (dataDirectory !== undefined) await clearFirstStartMarker(dataDirectory)
  if (options.memory.mode !== 'inline') {
    keepMemory({ ...limits, buffers, youngBytes: youngGenerationBytes(options.memory) })
  }
  return broker
}

function hooksOf(env: LauncherEnv, loaded: LoadedCertificates) {
  const { resumption, expiryClock, lease, probePeers, recoveryHost, beforeStart } = env
  const certificates = () => [...loaded.values()].flat()
  // TLS goes by real time, also in a test cluster.
  const notices = () => [
    ...(env.notices?.() ?? []),
    ...expiryNotices(certificates(), nodeClock.wallMs()),
  ]
  return {
    resumption,
    expiryClock,
    lease,
    probePeers,
    recoveryHost,
    beforeStart,
    certificates,
    notices,
    onUsersApplied: env.onUsersApplied,
  }
}

function staticConfig(options: NodeOptions, memoryBytes: number): Map<string, string> {
  // Without a data directory the records are in memory too, and may use as much again.
  const volume =
    options.dataDirectory === undefined ? [['log.dir.max.bytes', `${memoryBytes}`] as const] : []
  return new Map([...volume, ...options.config, ...ownConfig(options)])
}

/** `onLog` receives each entry as a line of JSON. Default: standard output. */
export function nodeLogger(
  { brokerId, logLevel: level }: Pick<NodeOptions, 'logLevel'> & Pick<Subject, 'brokerId'>,
  onLog?: (line: string) => void,
): Logger {
  const fields = brokerId === undefined ? {} : { broker: brokerId }
  return createLogger({ level, fields, ...(onLog && { destination: { write: onLog } }) })
}

async function listenerOf(
  plan: ListenerPlan,
  config: ReadonlyMap<string, string>,
  log: Logger,
  certificates: LoadedCertificates,
): Promise<ListenerOptions> {
  const { name, protocol, host, port, advertised } = plan
  const readable = cleartextMechanisms(plan, config)
  if (readable.length > 0) {
    log.warn('client credentials are sent unencrypted on this listener; use SASL_SSL', {
      listener: name,
      mechanisms: readable,
    })
  }
  const listen = { kind: 'tcp', host, port } as const
  const options = {
    name,
    protocol,
    listen,
    advertised: advertised ?? { host },
    ...(await tokenChecksOf(plan, config, log)),
  }
  if (!protocol.endsWith('SSL')) return options
  const { certificatesOf } = await import('../security/tls/certificates.ts')
  const network = new SocketNetwork({
    tlsListen: certificatesOf(config, name, log, undefined, certificates),
  })
  if (protocol !== 'SSL') return { ...options, network }
  // Imported lazily: only SSL listeners need the principal mapping rules.
  const { PrincipalRules } = await import('@klamm/broker/principal-rules')
  const rules = PrincipalRules.parse(
    listenerValue(config, name, 'ssl.principal.mapping.rules') ?? '',
  )
  if (typeof rules === 'string') throw new ConfigError(`ssl.principal.mapping.rules: ${rules}`)
  return { ...options, network, userOf: subject => rules.userOf(subject) }
}

async function tokenChecksOf(
  plan: ListenerPlan,
  config: ReadonlyMap<string, string>,
  log: Logger,
): Promise<TokenChecks> {
  const iam = iamSettingsOf(plan, config)
  // If IAM authentication is configured, OAUTHBEARER can be used without an OAuth issuer.
  const hasIssuer = !!listenerValue(config, plan.name, 'sasl.oauthbearer.jwks.endpoint.url')
  let checkToken: CheckToken | undefined
  if (mechanismsOf(plan, config).includes('OAUTHBEARER') && (hasIssuer || iam === undefined)) {
    const { bearerTokensOf } = await import('../security/oauth-validation/bearer-tokens.ts')
    checkToken = bearerTokensOf(config, plan.name, log)
  }
  if (iam === undefined) return { checkToken }
  const { IamAuthenticator, openKeysFile } = await import('../security/iam/index.ts')
  const keys = iam.keysFile === undefined ? 'any' : openKeysFile(iam.keysFile, log)
  return new IamAuthenticator(keys, log, iam.region).checks(checkToken)
}

/** The client ports of a broker, in the order of its listeners, then its schema registry's. */
export function portsOf({ addresses, schemaRegistryPort }: Broker): readonly number[] {
  const ports = addresses.map(address => (address.kind === 'tcp' ? address.port : 0))
  return schemaRegistryPort === undefined ? ports : [...ports, schemaRegistryPort]
}

function same(engine: StorageEngine): StorageEngine {
  return engine
}

/**
 * Returns the node's roles and data directory as the configs `process.roles` and `log.dirs`, which
 * is where Kafka administrators expect to find them.
 */
function ownConfig(options: NodeOptions): [string, string][] {
  const { brokerId, voters, dataDirectory, findsPeers } = options
  const mayVote = findsPeers || voters.some(({ nodeId }) => nodeId === brokerId)
  const roles: [string, string] = ['process.roles', mayVote ? 'broker,controller' : 'broker']
  return dataDirectory === undefined ? [roles] : [roles, ['log.dirs', dataDirectory]]
}

async function retryWhileLocked<T>(openIt: () => Promise<T>, lockTimeoutMs: number): Promise<T> {
  const deadlineMs = nodeClock.monotonicMs() + lockTimeoutMs
  for (;;) {
    try {
      return await openIt()
    } catch (error) {
      const isInUse = error instanceof StorageError && error.code === 'inUse'
      if (!isInUse || nodeClock.monotonicMs() >= deadlineMs) throw error
    }
    await nodeClock.sleep(pollMs)
  }
}

export async function openStorage(
  { dataDirectory, durability }: Pick<NodeOptions, 'dataDirectory' | 'durability'>,
  log: Logger,
  mode: NodeOptions['memory']['mode'] = 'inline',
): Promise<StorageEngine> {
  if (dataDirectory === undefined) return new MemoryEngine()
  mkdirSync(dataDirectory, { recursive: true, mode: 0o700 })
  return openLmdbEngine({
    directory: dataDirectory,
    durability,
    log,
    ownsThread: mode !== 'inline',
  })
}

const replicatedCorruptionAdvice =
  '; restore the directory from a backup or, as a last resort and only while the other brokers ' +
  'are healthy, move it aside: the broker then replicates everything from them'

interface Subject extends Pick<NodeOptions, 'voters' | 'dataDirectory' | 'findsPeers'> {
  readonly brokerId?: number | undefined
}

function corruptionAdvice({ brokerId, voters, dataDirectory, findsPeers }: Subject): string {
  if (findsPeers || voters.some(({ nodeId }) => nodeId !== brokerId))
    return replicatedCorruptionAdvice
  if (dataDirectory === undefined) return ''
  return (
    '; keep a copy of the corrupt directory, then replace the directory with a backup; ' +
    `"klamm log dump --records ${dataDirectory}" prints the records that can still be read`
  )
}

/** Turns an error that the operator can fix into a ConfigError. */
export function operatorError(error: unknown, options: Subject): unknown {
  if (error instanceof StorageError) {
    const who = options.brokerId === undefined ? '' : `broker ${options.brokerId}: `
    const advice = error.code === 'corrupt' ? corruptionAdvice(options) : fullDiskAdvice(error)
    return new ConfigError(`${who}${error.message}${advice}`, { cause: error })
  }
  const advice = error instanceof ConfigError ? '' : fullDiskAdvice(error)
  if (advice === '') return listenError(error)
  return new ConfigError(`${(error as Error).message}${advice}`, { cause: error })
}
