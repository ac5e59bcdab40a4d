// The handshake that opens a connection between brokers on different hosts. Each side sends one
// frame, called a greeting, with its broker id, its cluster id and its advertised address, which
// the other side may not know yet. The inter-broker protocol follows.

import { Buffer } from 'node:buffer'
import type { Address } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import { z } from 'zod'

const formatVersion = 1

/**
 * The version field of a client's first handshake message; brokers send `formatVersion` instead.
 * This lets the receiving broker recognize a client. The version field is used so that an older
 * broker, which predates clients on the inter-broker port, rejects the handshake instead of
 * mistaking the client for a broker.
 */
const clientFormat = 'client-1'

/** The maximum size of a handshake frame. It is small because the peer is not yet identified. */
export const maxGreetingBytes = 4 * 1024

/**
 * A broker's bootstrap state. `empty`: its data directory is empty. `waiting`: it has seen that all
 * other voters are new too. `started`: it has started at least once.
 */
export type BootstrapState = 'empty' | 'waiting' | 'started'

const greetingSchema = z.object({
  klamm: z.literal([formatVersion, clientFormat]),
  clusterId: z.string().max(100),
  brokerId: z.number().int().min(0),
  host: z.string().min(1).max(255),
  port: z.number().int().min(1).max(65_535),
  standing: z.enum(['empty', 'waiting', 'started']),
})

export interface Greeting {
  readonly clusterId: string
  readonly brokerId: number
  /** The advertised peer address. */
  readonly address: Address & { readonly kind: 'tcp' }
  readonly standing: BootstrapState
  /**
   * Set if the sender is not a broker but a client that runs in the same process as the broker
   * `brokerId`. After this handshake message, the connection then uses Kafka's client protocol.
   */
  readonly isClient?: boolean
}

/** Encodes a handshake message with a length prefix, like all inter-broker frames. */
export function greetingFrame({ address, isClient, ...who }: Greeting): Uint8Array {
  const { host, port } = address
  const text = JSON.stringify({
    klamm: isClient ? clientFormat : formatVersion,
    ...who,
    host,
    port,
  })
  const frame = Buffer.allocUnsafe(4 + Buffer.byteLength(text))
  frame.writeUInt32BE(frame.length - 4)
  frame.write(text, 4)
  return frame
}

/**
 * Decodes a handshake message. Throws DecodeError if the frame (without its length prefix) is
 * invalid.
 */
export function readGreeting(frame: Uint8Array): Greeting {
  const parsed = greetingSchema.safeParse(parse(Buffer.from(frame).toString('utf8')), {
    jitless: true,
  })
  if (!parsed.success) throw new DecodeError('invalid inter-broker handshake')
  const { klamm, clusterId, brokerId, host, port, standing } = parsed.data
  const address = { kind: 'tcp', host, port } as const
  return { clusterId, brokerId, address, standing, isClient: klamm === clientFormat }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
