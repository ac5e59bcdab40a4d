// Builds the inter-broker network from a broker's settings, with the configured authentication.

import type { Logger, Network } from '@klamm/base/env'
import { nodeClock, SocketNetwork, type SocketNetworkOptions } from '@klamm/base/node'
import type { LoadedCertificates } from '../security/tls/expiry.ts'
import type { BrokerSettings, FixedSettings } from '../settings/broker-settings.ts'
import { PeerHosts, type PeerHostsOptions } from './peer-hosts.ts'
import { peerSecretNetwork } from './peer-secret.ts'

export interface PeerNetworkOptions extends Pick<SocketNetworkOptions, 'lookup'> {
  readonly log: Logger
}

/** Rejects with ConfigError if a key store or trust store cannot be used. */
export async function peerNetwork(
  { clusterId, brokerId, peers, voters }: FixedSettings,
  options: PeerNetworkOptions & Partial<Pick<PeerHostsOptions, 'fence' | 'sockets'>>,
): Promise<PeerHosts> {
  return new PeerHosts({
    ...(options.fence && { fence: options.fence }),
    clusterId,
    brokerId,
    listen: peers.listen,
    advertised: peers.advertised,
    contacts: voters,
    sockets: options.sockets ?? (await peerSockets(peers, options)),
    certificateName: peers.tls?.name,
    clock: nodeClock,
    log: options.log,
  })
}

/** TCP with the peers' authentication. Rejects with ConfigError like `peerNetwork`. */
export async function peerSockets(
  { tls, secrets }: Pick<BrokerSettings['peers'], 'tls' | 'secrets'>,
  { log, lookup }: PeerNetworkOptions,
  certificates?: LoadedCertificates,
): Promise<Network> {
  const options = { lookup }
  if (secrets !== undefined) return peerSecretNetwork(secrets, log, options)
  if (tls === undefined) return new SocketNetwork(options)
  // Imported lazily, because the code that parses key stores is large.
  const { peerTlsNetwork } = await import('./peer-tls.ts')
  return peerTlsNetwork(tls, log, undefined, options, certificates)
}
