// How the clients of a service reach the brokers: at their peer addresses, with the peers'
// credentials, so the service needs no client listener.

import { addressText, type Network, NetworkError } from '@klamm/base/env'
import { localHostOf, nodeClock, systemRandom } from '@klamm/base/node'
import { generationFile } from '@klamm/node/directory/generation'
import { systemResolve } from '@klamm/node/join/addresses'
import { ClusterNetwork, type ClusterNetworkOptions } from '@klamm/node/join/cluster-network'
import { clientGeneration } from '@klamm/node/peers/fence'
import { PeerHosts } from '@klamm/node/peers/peer-hosts'
import { peerSockets } from '@klamm/node/peers/peer-network'
import { privateCaller } from '@klamm/node/peers/private-port'
import type { BrokerSettings, PeerCredentials } from '@klamm/node/settings/broker-settings'
import type { BrokerStatus, MemberOptions, Route } from './member.ts'

/** A new connection reloads the key stores if they were last read at least this long ago, in ms. */
const keystoreReloadIntervalMs = 60_000

/** Both change when another process takes over the host's broker. */
interface CurrentOwner {
  readonly status: () => BrokerStatus
  readonly portSecret: () => string | undefined
}

/** For an instance with a disk. Its clients talk only to the cluster of its broker. */
export function hostRoute(
  { peers, voters, join = [], dataDirectory }: BrokerSettings,
  { status, portSecret }: CurrentOwner,
  options: MemberOptions,
): Route {
  const { log } = options
  const sockets = privateCaller(clientSockets(peers, options), portSecret)
  const fence = clientGeneration(generationFile(dataDirectory))
  const addresses = () => status().addresses ?? peers
  /** Stands for the host's broker, also after another process has given that a new port. */
  const home = addressText(addresses().advertised)
  const entries = new Set(join.map(addressText))
  let networks: { readonly known: PeerHosts; readonly search: Network } | undefined
  const connect: Network['connect'] = async (address, signal) => {
    const { ids } = status()
    if (ids === undefined)
      throw new NetworkError('unreachable', 'this instance has not joined a cluster yet')
    const { listen, advertised } = addresses()
    const own = { ...ids, fence, listen, advertised, certificateName: peers.tls?.name }
    networks ??= {
      known: new PeerHosts({ ...own, contacts: voters, sockets, clock: nodeClock, log }),
      search: clusterNetwork({ ...ids, fence, join, sockets }),
    }
    const text = addressText(address)
    // Connect to the host's broker at its bind address, because the instance's own DNS name may not
    // resolve yet.
    if (text === home || text === addressText(advertised)) {
      const local = { ...listen, host: localHostOf(listen.host) }
      networks.known.list(local)
      return await networks.known.clients.connect(local, signal)
    }
    const network = entries.has(text) ? networks.search : networks.known.clients
    return await network.connect(address, signal).catch((error: unknown) => {
      // Clients do not retry after a TLS error. But with `join`, addresses pass to other clusters.
      if (join.length === 0 || !(error instanceof NetworkError) || error.code !== 'tls') throw error
      throw new NetworkError('unreachable', error.message, { cause: error })
    })
  }
  const brokers = [...new Set([home, ...[...voters.values()].map(addressText), ...entries])]
  return { brokers, network: { listen: sockets.listen, connect } }
}

export function clusterNetwork(
  options: Pick<ClusterNetworkOptions, 'join' | 'sockets' | 'clusterId' | 'fence'>,
): ClusterNetwork {
  const env = { resolve: systemResolve, clock: nodeClock, random: systemRandom() }
  return new ClusterNetwork({ ...options, ...env })
}

/** `first` are sockets that the caller has just opened with these credentials. */
export function clientSockets(
  credentials: PeerCredentials,
  { log, isOnDemand }: MemberOptions,
  first?: Network,
): Network {
  let sockets = first && Promise.resolve(first)
  let loadedMs = nodeClock.monotonicMs()
  const current = (): Promise<Network> => {
    const nowMs = nodeClock.monotonicMs()
    const isFresh = credentials.tls === undefined || nowMs - loadedMs < keystoreReloadIntervalMs
    if (sockets !== undefined && isFresh) return sockets
    const before = sockets
    loadedMs = nowMs
    // If the key stores cannot be reloaded, as in the middle of a renewal, keep the previous ones.
    sockets = peerSockets(credentials, { log }).catch(error => before ?? Promise.reject(error))
    return sockets
  }
  return {
    async listen(address) {
      throw new NetworkError('unreachable', `a client cannot listen on ${addressText(address)}`)
    },
    async connect(address, signal) {
      const stream = await (await current()).connect(address, signal)
      if (isOnDemand) stream.unref?.()
      return stream
    },
  }
}
