// The peer port of a broker that was given no peers. Before the usual handshake, both sides prove
// that they know a secret from the data directory. Nothing is encrypted: the port is on loopback.

import { Buffer } from 'node:buffer'
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import {
  type Address,
  addressText,
  type ByteStream,
  type Logger,
  LogThrottle,
  type Network,
  NetworkError,
} from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { PrivatePort } from '../settings/broker-settings.ts'
import { jsonFrame, receiveFirstFrame } from './first-frame.ts'
import { privateFormat, privateReason } from './private-refusal.ts'

export type { PrivatePort }

/** A frame of the exchange, as the other side has sent it. */
type Frame = Partial<Record<'klamm' | 'nonce' | 'proof', unknown>>

/** Minimum interval between log lines about rejected connections, in ms. */
const rejectionLogIntervalMs = 10_000

export function newPrivatePort(): PrivatePort {
  return { secret: randomText() }
}

/** The broker's side. `own` is the address that it listens on. */
export function privateListener(
  sockets: Network,
  own: Address,
  { secret }: PrivatePort,
  log: Logger,
): Network {
  const refusals = new LogThrottle(nodeClock, rejectionLogIntervalMs)
  const isAdmitted = async (stream: ByteStream): Promise<boolean> => {
    const first = await receiveFirstFrame<Frame>(stream, Object, nodeClock)
    if (first.klamm !== privateFormat) {
      // A Kafka client gets no response, as from any peer port.
      if (first.klamm !== undefined) stream.write([frameOf({})])
      return false
    }
    const nonce = randomText()
    const proofs = proofsOf(secret, own, [first.nonce, nonce])
    const { proof } = await exchange(stream, { nonce, proof: proofs.broker })
    if (!isProof(proof, proofs.caller)) return false
    stream.write([frameOf({})])
    return true
  }
  const reject = (stream: ByteStream): void => {
    const remote = stream.remoteAddress
    refusals.log(others => log.warn(`rejected a connection: ${privateReason}`, { remote, others }))
    stream.end()
  }
  return {
    ...privateCaller(sockets, to => (addressText(to) === addressText(own) ? secret : undefined)),
    listen: (address, onStream) =>
      sockets.listen(address, stream => {
        isAdmitted(stream).then(
          isIn => (isIn ? onStream(stream) : reject(stream)),
          () => stream.destroy(),
        )
      }),
  }
}

/** A client's side. `secretFor` returns undefined for a port that is not private. */
export function privateCaller(
  sockets: Network,
  secretFor: (address: Address) => string | undefined,
): Network {
  return {
    listen: (address, onStream) => sockets.listen(address, onStream),
    async connect(address, signal) {
      const secret = secretFor(address)
      const stream = await sockets.connect(address, signal)
      if (secret === undefined) return stream
      try {
        const nonce = randomText()
        const reply = await exchange(stream, { nonce }, signal)
        const proofs = proofsOf(secret, address, [nonce, reply.nonce])
        if (!isProof(reply.proof, proofs.broker)) {
          const message = `${addressText(address)} is not the broker of the data directory`
          throw new NetworkError('unreachable', message)
        }
        await exchange(stream, { proof: proofs.caller }, signal)
        return stream
      } catch (error) {
        stream.destroy()
        throw error
      }
    },
  }
}

function exchange(stream: ByteStream, frame: Frame, signal?: AbortSignal): Promise<Frame> {
  signal?.throwIfAborted()
  const reply = receiveFirstFrame<Frame>(stream, Object, nodeClock, signal)
  stream.write([frameOf(frame)])
  return reply
}

function frameOf(frame: Frame): Uint8Array {
  return jsonFrame({ klamm: privateFormat, ...frame })
}

/** They cover the address, so that a process at the broker's previous port cannot pass them on. */
function proofsOf(
  secret: string,
  address: Address,
  nonces: readonly unknown[],
): Record<'broker' | 'caller', string> {
  const of = (side: string): string =>
    createHmac('sha256', secret)
      .update(JSON.stringify([side, addressText(address), nonces]))
      .digest('hex')
  return { broker: of('broker'), caller: of('caller') }
}

function isProof(given: unknown, expected: string): boolean {
  const bytes = Buffer.from(typeof given === 'string' ? given : '')
  return bytes.length === expected.length && timingSafeEqual(bytes, Buffer.from(expected))
}

function randomText(): string {
  return randomBytes(32).toString('hex')
}
