// Mutual TLS between brokers on different hosts. Both sides of a connection trust only the CAs in
// `peers.tls.truststore`. The CAs that are trusted for Kafka clients do not count here (SEC-3).
//
// A broker states its id in the handshake. If `peers.tls.name` is set, the broker's certificate
// must have that name, with `{id}` replaced by the stated id.

import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Logger } from '@klamm/base/env'
import {
  SocketNetwork,
  type SocketNetworkOptions,
  type TlsConnectOptions,
  type TlsListenOptions,
  type TlsSource,
} from '@klamm/base/node'
import { peerListener } from '@klamm/broker/config'
import { tlsSourceOf } from '../security/tls/certificates.ts'
import type { LoadedCertificates } from '../security/tls/expiry.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'

type PeerTls = NonNullable<BrokerSettings['peers']['tls']>

/** Maps Kafka's `ssl.*` config names to the keys of `peers.tls`. */
const keys: Readonly<Record<string, keyof PeerTls>> = {
  'ssl.keystore.location': 'keystore',
  'ssl.keystore.password': 'keystorePassword',
  'ssl.key.password': 'keyPassword',
  'ssl.truststore.location': 'truststore',
  'ssl.truststore.password': 'truststorePassword',
}

/**
 * Creates the TLS network for inter-broker connections. While it listens, the key store and trust
 * store files are checked for changes every `checkMs`. Throws ConfigError.
 */
export function peerTlsNetwork(
  tls: PeerTls,
  log: Logger,
  checkMs?: number,
  options: Pick<SocketNetworkOptions, 'lookup'> = {},
  loaded?: LoadedCertificates,
): SocketNetwork {
  const value = (name: string): string | undefined => {
    const key = keys[name]
    return name === 'ssl.client.auth' ? 'required' : key && tls[key]
  }
  const nameOf = (name: string): string => `peers.tls.${keys[name]}`
  const source = tlsSourceOf(Object.assign(value, { nameOf }), peerListener, log, checkMs, loaded)
  const tlsConnect: TlsConnectOptions = { checkServerIdentity: () => undefined }
  const renew = ({ cert, key, ca, allowPartialTrustChain }: TlsListenOptions): void => {
    Object.assign(tlsConnect, { cert, key, ca, allowPartialTrustChain })
  }
  renew(source.options)
  const tlsListen: TlsSource = {
    get options() {
      return source.options
    },
    admit: source.admit,
    watch: onChange =>
      source.watch(options => {
        renew(options)
        onChange(options)
      }),
  }
  // Outgoing connections end with the peer's certificate too.
  const onSocket = (socket: Socket): void => source.admit?.(socket as TLSSocket)
  return new SocketNetwork({ ...options, tlsListen, tlsConnect, onSocket })
}
