// The first words on a connection between brokers of different hosts: who calls, of which cluster,
// and where the caller is to be reached, for nobody may know it yet. One frame each way; what comes
// then is the brokers' own.

import { Buffer } from 'node:buffer'
import type { Address } from '@klamm/base/env'
import { DecodeError } from '@klamm/protocol'
import { z } from 'zod'

const formatVersion = 1

/** Longer ones are nonsense: nobody is known yet. */
export const maxGreetingBytes = 4 * 1024

/**
 * How far a broker is that has never started: its directory is `empty`; it is `waiting` once it has
 * seen that all voters are as new as itself; or it has `started`, whenever that was.
 */
export type Standing = 'empty' | 'waiting' | 'started'

const greetingSchema = z.object({
  klamm: z.literal(formatVersion),
  clusterId: z.string().max(100),
  brokerId: z.number().int().min(0),
  host: z.string().min(1).max(255),
  port: z.number().int().min(1).max(65_535),
  standing: z.enum(['empty', 'waiting', 'started']),
})

export interface Greeting {
  readonly clusterId: string
  readonly brokerId: number
  /** Where the other brokers reach this one. */
  readonly address: Address & { readonly kind: 'tcp' }
  readonly standing: Standing
}

/** With its length before it, as all frames between brokers have. */
export function greetingFrame({ address, ...who }: Greeting): Uint8Array {
  const { host, port } = address
  const text = JSON.stringify({ klamm: formatVersion, ...who, host, port })
  const frame = Buffer.allocUnsafe(4 + Buffer.byteLength(text))
  frame.writeUInt32BE(frame.length - 4)
  frame.write(text, 4)
  return frame
}

/** Throws DecodeError when the frame (without its length) is none of a broker of ours. */
export function readGreeting(frame: Uint8Array): Greeting {
  const parsed = greetingSchema.safeParse(parse(Buffer.from(frame).toString('utf8')), {
    jitless: true,
  })
  if (!parsed.success) throw new DecodeError('no greeting of a broker')
  const { clusterId, brokerId, host, port, standing } = parsed.data
  return { clusterId, brokerId, address: { kind: 'tcp', host, port }, standing }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
