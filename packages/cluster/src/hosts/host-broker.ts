// Runs one broker of a multi-host cluster in this process, for `klamm broker`. It first determines
// whether the cluster is new.

import { createHash } from 'node:crypto'
import type { Uuid } from '@klamm/base'
import type { Address, Logger } from '@klamm/base/env'
import { createLogger, nodeClock, SocketNetwork, systemSecrets } from '@klamm/base/node'
import { type Broker, newUsers, peerListener } from '@klamm/broker'
import { warnOfIgnoredConfigs } from '../config/ignored-configs.ts'
import { isFirstStart, isUnused, markFirstStart } from '../directory/first-start.ts'
import { defaultPort, ObserveServer } from '../metrics/http.ts'
import { nodeReport } from '../metrics/node-report.ts'
import type { RequestStates } from '../metrics/routes.ts'
import { listenError } from '../node/listen-error.ts'
import type { NodeOptions } from '../node/node-options.ts'
import { openNode } from '../node/open-node.ts'
import { bootstrapWithVoters } from './bootstrap.ts'
import type { BrokerSettings } from './broker-file.ts'
import type { BootstrapState } from './handshake.ts'
import { PeerHosts } from './peer-hosts.ts'

/** A broker and its metrics and health endpoint. */
export class HostBroker {
  readonly #broker: Broker
  readonly #server: AsyncDisposable

  constructor(broker: Broker, server: AsyncDisposable) {
    this.#broker = broker
    this.#server = server
  }

  /** Resolves when the controller has unfenced the broker. */
  ready(): Promise<void> {
    return this.#broker.ready()
  }

  /** Shuts down gracefully, see Broker. */
  async stop(handOverMs: number): Promise<void> {
    try {
      await this.#broker.stop(handOverMs)
    } finally {
      await this.#server[Symbol.asyncDispose]()
    }
  }
}

/**
 * Starts the broker; await `ready()` for it to serve clients. In a new cluster, waits for all
 * voters first. Rejects with ConfigError for problems that the operator can fix.
 */
export async function startHostBroker(
  settings: BrokerSettings,
  { signal, onFailure }: { signal: AbortSignal; onFailure: (error: unknown) => void },
): Promise<HostBroker> {
  const { brokerId, clusterId, listeners, peers, voters } = settings
  const log = createLogger({ level: settings.logLevel, fields: { broker: brokerId } })
  warnOfIgnoredConfigs(settings.config, listeners, () => log)
  let broker: Broker | undefined
  await using stack = new AsyncDisposableStack()
  const report = () => (broker === undefined ? undefined : nodeReport(broker))
  stack.use(await openServer(settings, async () => [{ brokerId, report: report() }], log))
  const network = new PeerHosts({
    clusterId,
    brokerId,
    listen: peers.listen,
    advertised: peers.advertised,
    contacts: voters,
    registered: id => (broker === undefined ? undefined : registeredAddress(broker, id)),
    sockets: await peerSockets(peers, log),
    certificateName: peers.tls?.name,
    clock: nodeClock,
    log,
  })
  if (voters.has(brokerId)) await firstRound(settings, network, log, signal)
  network.standing = 'started'
  const firstUsers = await newUsers(settings.users, systemSecrets())
  const options = { ...nodeOptions(settings), firstUsers }
  broker = await openNode(options, { peers: network }, onFailure)
  log.info('listening', { listeners, peers: peers.advertised })
  return new HostBroker(broker, stack.move())
}

async function peerSockets({ tls }: BrokerSettings['peers'], log: Logger): Promise<SocketNetwork> {
  if (tls === undefined) return new SocketNetwork()
  const { peerTlsNetwork } = await import('./peer-tls.ts')
  return peerTlsNetwork(tls, log)
}

/** If several brokers share a host, the first one gets the default port. */
async function openServer(
  { metrics, metricsToken: token }: BrokerSettings,
  states: RequestStates,
  log: Logger,
): Promise<ObserveServer | undefined> {
  if (metrics !== undefined) return ObserveServer.open({ ...metrics, token }, states)
  const usual = { host: '127.0.0.1', port: defaultPort, token }
  const server = await ObserveServer.openIfFree(usual, states)
  if (server === undefined)
    log.warn('metrics are disabled: the default port is in use', { defaultPort })
  return server
}

function registeredAddress(broker: Broker, brokerId: number): Address | undefined {
  const endpoints = broker.quorum.image.cluster.broker(brokerId)?.endpoints ?? []
  const endpoint = endpoints.find(({ listener }) => listener === peerListener)
  if (endpoint === undefined) return undefined
  return { kind: 'tcp', host: endpoint.host, port: endpoint.port }
}

/** Runs the bootstrap handshake of `first-round.ts`, unless this voter has started before. */
async function firstRound(
  { brokerId, dataDirectory, voters }: BrokerSettings,
  network: PeerHosts,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const others = [...voters.keys()].filter(id => id !== brokerId)
  const own = bootstrapStateOf(dataDirectory)
  if (own === 'started') return
  network.standing = own
  // The broker is not running yet, so connections are closed after the greeting.
  const listener = await network
    .listen({ kind: 'peer', brokerId }, stream => stream.end())
    .catch((error: unknown) => {
      throw listenError(error)
    })
  try {
    const note = (): Promise<void> => markFirstStart(dataDirectory)
    const end = await bootstrapWithVoters(own, {
      others,
      network,
      note,
      clock: nodeClock,
      log,
      signal,
    })
    if (end === 'start') network.expectOthers()
    else log.warn('the data directory is empty but the cluster exists: rejoining as a new replica')
  } finally {
    await listener.close()
  }
}

function bootstrapStateOf(dataDirectory: string): BootstrapState {
  if (isFirstStart(dataDirectory)) return 'waiting'
  return isUnused(dataDirectory) ? 'empty' : 'started'
}

function nodeOptions(settings: BrokerSettings): NodeOptions {
  const { brokerId, clusterId, zone, listeners, peers, voters, dataDirectory } = settings
  return {
    brokerId,
    clusterId,
    zone,
    directoryId: firstDirectoryId(clusterId, brokerId),
    voters: [...voters.keys()].map(nodeId => ({
      nodeId,
      directoryId: firstDirectoryId(clusterId, nodeId),
    })),
    contacts: [...voters.keys()],
    listeners,
    peerEndpoint: peers.advertised,
    dataDirectory,
    durability: settings.durability,
    config: [...settings.config],
    logLevel: settings.logLevel,
    slowRequestMs: settings.slowRequestMs,
  }
}

/**
 * Voters are identified by broker id and directory id (KIP-853). Directory ids cannot be exchanged
 * before a quorum exists, so the initial one is derived from the cluster id and broker id.
 */
function firstDirectoryId(clusterId: string, brokerId: number): Uuid {
  const hash = createHash('sha256').update(`${clusterId}/${brokerId}`).digest()
  return hash.subarray(0, 16).toString('base64url') as Uuid
}
