// Asks the instances behind `join` what they are.

import {
  addressText,
  type Clock,
  Deadline,
  messageOf,
  type Network,
  NetworkError,
  untilAborted,
} from '@klamm/base/env'
import { type GuestReply, type GuestRequest, type TcpAddress, visit } from '../peers/guest.ts'
import { isUnknownName, type ResolveAll } from './addresses.ts'
import type { NoAnswer, Sighting } from './core/formation.ts'

export interface SurveyEnv {
  /** The network with the peers' authentication. */
  readonly sockets: Network
  readonly resolve: ResolveAll
  readonly clock: Clock
}

export interface Target {
  /** A host name stands for all its addresses. */
  readonly entry: TcpAddress
  readonly source: Sighting['source']
}

export interface Seen extends Sighting {
  readonly at: TcpAddress
  readonly answer: GuestReply | NoAnswer
}

/** How long an instance, or DNS, has for its answer, in ms. */
const answerMs = 3_000

/** Asks all at once. Rejects only with `signal.reason`. */
export async function survey(
  env: SurveyEnv,
  targets: readonly Target[],
  request: GuestRequest,
  signal: AbortSignal,
): Promise<Seen[]> {
  const answers = new Map<string, Promise<Seen['answer']>>()
  const see = async (at: TcpAddress, source: Seen['source']): Promise<Seen> => {
    const address = addressText(at)
    const answer = answers.getOrInsertComputed(address, () => ask(env, at, request, signal))
    return { address, at, source, answer: await answer }
  }
  const seen = await Promise.all(
    targets.map(async ({ entry, source }): Promise<Seen[]> => {
      const hosts = await hostsOf(env, entry.host, signal)
      if ('problem' in hosts)
        return [{ address: addressText(entry), at: entry, source, answer: hosts }]
      return Promise.all(hosts.map(host => see({ ...entry, host }, source)))
    }),
  )
  signal.throwIfAborted()
  return seen.flat()
}

/** The addresses behind those of `entries` that resolve in time. Never rejects. */
export async function addressesOf(
  env: SurveyEnv,
  entries: readonly TcpAddress[],
  signal: AbortSignal,
): Promise<TcpAddress[]> {
  const found = entries.map(async entry => {
    const hosts = await hostsOf(env, entry.host, signal)
    return 'problem' in hosts ? [] : hosts.map(host => ({ ...entry, host }))
  })
  return (await Promise.all(found)).flat()
}

/** Never rejects. */
export async function ask(
  env: SurveyEnv,
  address: TcpAddress,
  request: GuestRequest,
  signal: AbortSignal,
): Promise<Seen['answer']> {
  using deadline = new Deadline(env.clock, answerMs, 'the answer', signal)
  try {
    const { stream, reply } = await visit(env, address, request, deadline.signal)
    stream.destroy()
    return reply
  } catch (error) {
    if (error instanceof NetworkError && error.code === 'refused')
      return { kind: 'absent', problem: 'connection refused' }
    return { kind: 'silent', problem: messageOf(error) }
  }
}

async function hostsOf(
  { resolve, clock }: SurveyEnv,
  host: string,
  signal: AbortSignal,
): Promise<readonly string[] | NoAnswer> {
  using deadline = new Deadline(clock, answerMs, 'the DNS lookup', signal)
  try {
    deadline.signal.throwIfAborted()
    return await untilAborted(resolve(host), deadline.signal)
  } catch (error) {
    if (isUnknownName(error)) return { kind: 'absent', problem: 'the name has no address' }
    return { kind: 'silent', problem: messageOf(error) }
  }
}
