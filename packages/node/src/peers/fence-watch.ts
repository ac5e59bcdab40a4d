// Spreads the news of a recovery. Old members may have a majority of the old quorum among
// themselves, so each greets the others before it opens, and again when it is fenced. The same
// greetings find another process with the broker's id.

import { type Address, addressText, type Clock, Deadline } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { Fence } from './fence.ts'
import type { PeerHosts } from './peer-hosts.ts'

export interface FenceWatchOptions {
  readonly fence: Fence
  readonly peers: Pick<PeerHosts, 'exchangeGreetings' | 'knownAddresses' | 'idTaken'>
  /** Where members may be, apart from the addresses that `peers` knows. Never rejects. */
  readonly search?: () => Promise<readonly Address[]>
  readonly clock: Clock
}

/** How long one round of greetings may take, in ms. A silent host delays a start by this much. */
export const roundMs = 1_000

/** Rejects with ConfigError if this broker is fenced, or another process has its id. */
export async function checkNotFenced(options: FenceWatchOptions): Promise<void> {
  const { signal } = options.fence
  if (!signal.aborted) await greetAll(options, signal)
  if (signal.aborted) await greetAll(options)
  signal.throwIfAborted()
  options.peers.idTaken.throwIfAborted()
}

/**
 * Fails `broker` once its id is taken, or once it is fenced, which it tells the others. Disposal
 * waits until they are told.
 */
export function failWhenFenced(
  options: FenceWatchOptions,
  broker: Pick<Broker, 'failed'>,
): AsyncDisposable {
  const { signal } = options.fence
  let told: Promise<void> | undefined
  const fail = (): void => {
    told = greetAll(options).catch(error => broker.failed(error))
    broker.failed(signal.reason)
  }
  if (signal.aborted) fail()
  else signal.addEventListener('abort', fail)
  const { idTaken } = options.peers
  if (idTaken.aborted) broker.failed(idTaken.reason)
  else idTaken.addEventListener('abort', () => broker.failed(idTaken.reason))
  return { [Symbol.asyncDispose]: async () => await told }
}

export async function greet(
  { peers, clock }: { readonly peers: Pick<PeerHosts, 'exchangeGreetings'>; readonly clock: Clock },
  addresses: readonly Address[],
  signal?: AbortSignal,
  waitMs = roundMs,
): Promise<void> {
  const distinct = new Map(addresses.map(address => [addressText(address), address]))
  await Promise.all(
    [...distinct.values()].map(async address => {
      using deadline = new Deadline(clock, waitMs, 'the greeting', signal)
      await peers.exchangeGreetings(address, deadline.signal)
    }),
  )
}

async function greetAll(options: FenceWatchOptions, signal?: AbortSignal): Promise<void> {
  const { peers, search, clock } = options
  using deadline = new Deadline(clock, roundMs, 'the greetings', signal)
  const late = new Promise(resolve => deadline.signal.addEventListener('abort', resolve))
  const known = peers.knownAddresses()
  const found = search?.().then(addresses => {
    const greeted = new Set(known.map(addressText))
    const others = addresses.filter(address => !greeted.has(addressText(address)))
    return deadline.signal.aborted ? undefined : greet(options, others)
  })
  await Promise.race([Promise.all([greet(options, known), found]), late])
}
