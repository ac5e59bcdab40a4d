// The operator's side of founding a cluster, for `klamm cluster init`: it permits the waiting
// instances to found one, until they have.

import { ConfigError } from '@klamm/base/env'
import type { GuestRequest, TcpAddress } from '../peers/guest.ts'
import { type Seen, type SurveyEnv, survey } from './survey.ts'

/** The pause between two requests, in ms. */
const pauseMs = 250

/**
 * Resolves with the id of the new cluster. Rejects with ConfigError if one exists already, if no
 * instance answers, or if none has founded one after `timeoutMs`.
 */
export async function initCluster(
  env: SurveyEnv,
  addresses: readonly TcpAddress[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<string> {
  const endMs = env.clock.monotonicMs() + timeoutMs
  const targets = addresses.map(entry => ({ entry, source: 'listed' as const }))
  const ask = (request: GuestRequest): Promise<Seen[]> => survey(env, targets, request, signal)
  const before = await ask({ wants: 'look' })
  const existing = memberIn(before)
  if (existing !== undefined) {
    throw new ConfigError(
      `cluster ${existing.clusterId} exists already, at ${existing.address}; nothing was changed`,
    )
  }
  if (before.every(({ answer }) => 'problem' in answer)) {
    throw new ConfigError(
      `no instance answers: ${problemsIn(before)}. Start the instances first, and give the peer ` +
        'address of one with -b',
    )
  }
  for (;;) {
    const seen = await ask({ wants: 'look', permitsFounding: true })
    const founded = memberIn(seen)
    if (founded !== undefined) return founded.clusterId
    if (env.clock.monotonicMs() >= endMs)
      throw new ConfigError(`no cluster has formed in time (--timeout): ${problemsIn(seen)}`)
    await env.clock.sleep(pauseMs, signal)
  }
}

function memberIn(seen: readonly Seen[]): { clusterId: string; address: string } | undefined {
  return seen.flatMap(({ address, answer }) =>
    answer.kind === 'member' ? [{ clusterId: answer.clusterId, address }] : [],
  )[0]
}

/** The instance with the highest rank is the one that would found the cluster. */
function problemsIn(seen: readonly Seen[]): string {
  const [first] = seen
    .flatMap(({ address, answer }) => (answer.kind === 'newcomer' ? [{ address, ...answer }] : []))
    .sort((a, b) => b.rank - a.rank || (a.token < b.token ? -1 : 1))
  if (first !== undefined) return `${first.address} reports: ${first.reason ?? 'it is waiting'}`
  const problems = seen.map(({ address, answer }) => `${address} (${Object(answer).problem})`)
  return [...new Set(problems)].join(', ')
}
