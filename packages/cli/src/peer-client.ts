// Connects a command to the peer ports of a cluster, and explains why that failed.

import { randomBytes } from 'node:crypto'
import { addressText, ConfigError, Deadline, type Network, silentLogger } from '@klamm/base/env'
import { nodeClock, systemRandom } from '@klamm/base/node'
import type { KafkaError } from '@klamm/client'
import { systemResolve } from '@klamm/node/join/addresses'
import { ClusterNetwork } from '@klamm/node/join/cluster-network'
import type { SurveyEnv } from '@klamm/node/join/survey'
import { type TcpAddress, visit } from '@klamm/node/peers/guest'
import { peerSockets } from '@klamm/node/peers/peer-network'
import { privateCaller } from '@klamm/node/peers/private-port'
import { isPrivateRefusal, privateReason } from '@klamm/node/peers/private-refusal'
import { isWrongSecret } from '@klamm/node/peers/wrong-secret'
import type { PeerCredentials } from '@klamm/node/settings/broker-settings'
import type { PeerLogin } from './peer-login.ts'

/** How long a port has to show that it is a peer port, in ms. */
const probeMs = 1_500

/** `brokers` is the value of -b. */
export async function peerClientNetwork(login: PeerLogin, brokers: string): Promise<Network> {
  const env = await guestEnv(login)
  return new ClusterNetwork({ ...env, random: systemRandom(), join: addressesIn(brokers) })
}

export async function guestEnv(login: PeerLogin): Promise<SurveyEnv> {
  const tcp = await peerSockets(login, { log: silentLogger })
  const sockets = privateCaller(tcp, () => login.portSecret)
  return { sockets, resolve: systemResolve, clock: nodeClock }
}

/**
 * For addresses that did not respond like a client listener. Returns the login for them if they
 * are peer ports that accept `ambient` or need no credentials. Throws ConfigError if they are peer
 * ports that need a secret, or another one.
 */
export async function loginForPeerPort(
  brokers: string,
  ambient: PeerLogin | undefined,
): Promise<PeerLogin | undefined> {
  const addresses = addressesIn(brokers)
  const open: PeerLogin = { addresses, tls: undefined, source: undefined }
  const unknown = { tls: undefined, secrets: [randomBytes(32).toString('hex')] }
  const [withAmbient, withNone] = await Promise.all([
    probe(addresses, ambient ?? unknown),
    probe(addresses, open),
  ])
  if (withAmbient === 'accepted') return ambient
  if (withNone === 'accepted') return open
  if (withNone === 'private') throw privateBroker(brokers)
  if (withAmbient !== 'wrongSecret') return undefined
  throw ambient === undefined ? secretNeeded(brokers) : wrongSecret(brokers, ambient)
}

/** Returns a clearer error than the client's for a failure that no retry can fix. */
export function peerError(error: KafkaError, login: PeerLogin, brokers: string): Error | undefined {
  if (isPrivateRefusal(error)) return privateBroker(brokers)
  if (login.source === undefined)
    return error.message.includes('uses peers.secret') ? secretNeeded(brokers) : undefined
  if (error.retriable) return undefined
  if (isWrongSecret(error)) return wrongSecret(brokers, login)
  if (!/does not use TLS|handshake failure|protocol version/.test(error.message)) return undefined
  return new ConfigError(
    `${brokers} is not a peer port that accepts the credentials in ${login.source}: give the ` +
      "address of the brokers' peers.listen with -b, usually port 9192",
    { cause: error },
  )
}

function privateBroker(brokers: string): ConfigError {
  return new ConfigError(`${brokers}: ${privateReason}`)
}

function secretNeeded(brokers: string): ConfigError {
  return new ConfigError(
    `${brokers} is a peer port, which needs the cluster's peers.secret: pass a file that holds ` +
      'it to --peers-secret-file, or set KLAMM_PEERS_SECRET. With peers.tls, pass --broker-config',
  )
}

function wrongSecret(brokers: string, { source }: PeerLogin): ConfigError {
  return new ConfigError(
    `the secret in ${source} is not the peers.secret of the cluster at ${brokers}`,
  )
}

async function probe(
  addresses: readonly TcpAddress[],
  credentials: PeerCredentials,
): Promise<'accepted' | 'wrongSecret' | 'private' | undefined> {
  const env = { sockets: await peerSockets(credentials, { log: silentLogger }), clock: nodeClock }
  const outcomes = await Promise.all(
    addresses.map(async address => {
      using deadline = new Deadline(nodeClock, probeMs, `probing ${addressText(address)}`)
      try {
        const { stream } = await visit(env, address, { wants: 'look' }, deadline.signal)
        stream.destroy()
        return 'accepted'
      } catch (error) {
        if (isPrivateRefusal(error)) return 'private'
        return isWrongSecret(error) ? 'wrongSecret' : undefined
      }
    }),
  )
  return outcomes.includes('accepted') ? 'accepted' : outcomes.find(Boolean)
}

/** The client reports malformed addresses. */
export function addressesIn(brokers: string): TcpAddress[] {
  return brokers.split(',').flatMap(text => {
    const [, inBrackets, plain, port] = /(?:\[(.+)\]|([^\s:/]+)):(\d+)\s*$/.exec(text) ?? []
    const host = inBrackets ?? plain
    return host === undefined ? [] : [{ kind: 'tcp', host, port: Number(port) } as const]
  })
}
