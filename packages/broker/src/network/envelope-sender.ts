// Encodes and decodes the original client's identity in a forwarded request's Envelope (KIP-590).

import {
  DecodeError,
  decodePrincipal,
  type Envelope,
  encodePrincipal,
  KafkaError,
  type RequestOf,
} from '@klamm/protocol'
import ipaddr from 'ipaddr.js'
import type { Sender } from '../security/principal.ts'
import { anonymous, brokerPrincipal } from '../security/principal.ts'
import { hostOf } from '../security/remote-host.ts'

type EnvelopeSender = Pick<RequestOf<typeof Envelope>, 'requestPrincipal' | 'clientHostAddress'>

/** Used for in-process clients, which have no IP address. */
const loopbackAddress = Uint8Array.of(127, 0, 0, 1)

export function toEnvelope({ principal, remoteAddress }: Sender): EnvelopeSender {
  const host = hostOf(remoteAddress)
  return {
    requestPrincipal: encodePrincipal({ ...principal, tokenAuthenticated: false }),
    clientHostAddress: ipaddr.isValid(host)
      ? Uint8Array.from(ipaddr.parse(host).toByteArray())
      : loopbackAddress,
  }
}

/**
 * Decodes the original client's principal and address from an Envelope request. Throws a KafkaError
 * if either has a value that a Klamm broker would never send.
 */
export function fromEnvelope({ requestPrincipal, clientHostAddress }: EnvelopeSender): Sender {
  return {
    principal: principalIn(requestPrincipal),
    remoteAddress: `[${addressIn(clientHostAddress)}]:0`,
  }
}

function principalIn(bytes: Uint8Array | null) {
  // Older Klamm releases, which do not support users, send no principal.
  if (bytes === null) return anonymous
  try {
    const { type, name, alias } = decodePrincipal(bytes)
    // Reject a forwarded request that claims to come from a broker. Brokers forward only the
    // requests of clients.
    if (type !== brokerPrincipal.type) return { type, name, alias }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
  }
  throw new KafkaError('PRINCIPAL_DESERIALIZATION_FAILURE', 'invalid principal in envelope')
}

function addressIn(bytes: Uint8Array): string {
  if (bytes.length !== 4 && bytes.length !== 16) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `client address must be 4 or 16 bytes, got ${bytes.length}`,
    )
  }
  return ipaddr.fromByteArray([...bytes]).toString()
}
