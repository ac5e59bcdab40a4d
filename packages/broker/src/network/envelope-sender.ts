// Who has sent a request that one broker passes on to another (KIP-590): as the envelope tells it,
// and read from there.

import {
  DecodeError,
  decodePrincipal,
  type Envelope,
  encodePrincipal,
  KafkaError,
  type RequestOf,
} from '@klamm/protocol'
import ipaddr from 'ipaddr.js'
import type { RequestContext } from '../apis/handler.ts'
import { anonymous, brokerPrincipal } from '../security/principal.ts'
import { hostOf } from './connection-limits.ts'

export type Sender = Pick<RequestContext, 'principal' | 'remoteAddress'>

type EnvelopeSender = Pick<RequestOf<typeof Envelope>, 'requestPrincipal' | 'clientHostAddress'>

/** Clients in the process of a broker have no address of their own. */
const thisHost = Uint8Array.of(127, 0, 0, 1)

export function toEnvelope({ principal, remoteAddress }: Sender): EnvelopeSender {
  const host = hostOf(remoteAddress)
  return {
    requestPrincipal: encodePrincipal({ ...principal, tokenAuthenticated: false }),
    clientHostAddress: ipaddr.isValid(host)
      ? Uint8Array.from(ipaddr.parse(host).toByteArray())
      : thisHost,
  }
}

/** Throws KafkaError when no broker of ours would say that. */
export function fromEnvelope({ requestPrincipal, clientHostAddress }: EnvelopeSender): Sender {
  return {
    principal: principalIn(requestPrincipal),
    remoteAddress: `[${addressIn(clientHostAddress)}]:0`,
  }
}

function principalIn(bytes: Uint8Array | null) {
  // Brokers of releases without users send none.
  if (bytes === null) return anonymous
  try {
    const { type, name, alias } = decodePrincipal(bytes)
    // Brokers ask the controller themselves; they forward what clients ask.
    if (type !== brokerPrincipal.type) return { type, name, alias }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
  }
  throw new KafkaError('PRINCIPAL_DESERIALIZATION_FAILURE', 'nobody can be like that')
}

function addressIn(bytes: Uint8Array): string {
  if (bytes.length !== 4 && bytes.length !== 16) {
    throw new KafkaError('INVALID_REQUEST', `an address has no ${bytes.length} bytes`)
  }
  return ipaddr.fromByteArray([...bytes]).toString()
}
