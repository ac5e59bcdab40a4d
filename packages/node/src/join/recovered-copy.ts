// Keeps a copy on which `klamm recover` was practised from fencing the cluster that it came from.

import { addressText, ConfigError, Deadline } from '@klamm/base/env'
import type { Lineage } from '../directory/generation.ts'
import { isLater } from '../peers/fence.ts'
import type { TcpAddress } from '../peers/guest.ts'
import type { Identity } from './newcomer.ts'
import { addressesOf, ask, type SurveyEnv } from './survey.ts'

/** A silent host delays the start of a recovered broker by this many ms. */
const lookMs = 3_000
/** An original without a controller may be electing one, so it is asked again. */
const election = { looks: 10, pauseMs: 500 }

/**
 * Rejects with ConfigError if the broker that was recovered still runs, and has a controller. Call
 * it before the first greeting: it asks as a guest, which fences no broker.
 */
export async function checkOriginalHasEnded(
  env: SurveyEnv & { readonly join: readonly TcpAddress[] },
  { clusterId, brokerId }: Identity,
  lineage: Lineage,
): Promise<void> {
  const at = await servingOriginal(env, { clusterId, brokerId }, lineage)
  if (at === undefined) return
  throw new ConfigError(
    `the data directory was recovered from a copy of broker ${brokerId}, which still runs at ` +
      `${addressText(at)} and has a quorum. This start would fence that cluster: give a ` +
      'drill its own join, or stop that broker to replace the cluster',
  )
}

/** Where the broker that was recovered still runs with a controller, if it answers. */
export async function servingOriginal(
  env: SurveyEnv & { readonly join: readonly TcpAddress[] },
  { clusterId, brokerId }: Identity,
  lineage: Lineage,
  signal?: AbortSignal,
): Promise<TcpAddress | undefined> {
  const look = () => findOriginal(env, { clusterId, brokerId }, lineage)
  let original = await look()
  for (let i = 0; i < election.looks && original?.hasController === false; i++) {
    await env.clock.sleep(election.pauseMs, signal)
    original = await look()
  }
  return original?.hasController ? original.at : undefined
}

/** Undefined if no process from before the recovery answers with this broker's id. */
async function findOriginal(
  env: SurveyEnv & { readonly join: readonly TcpAddress[] },
  { clusterId, brokerId }: Identity,
  lineage: Lineage,
): Promise<{ readonly at: TcpAddress; readonly hasController: boolean } | undefined> {
  using deadline = new Deadline(env.clock, lookMs, 'the search for the original')
  const addresses = await addressesOf(env, env.join, deadline.signal)
  const answers = await Promise.all(
    addresses.map(at => ask(env, at, { wants: 'look' }, deadline.signal)),
  )
  const originals = addresses.flatMap((at, i) => {
    const answer = answers[i]
    if (answer?.kind !== 'member' || !isLater(lineage, answer.lineage ?? '')) return []
    const hasOwnId = answer.clusterId === clusterId && answer.brokerId === brokerId
    return hasOwnId ? [{ at, hasController: answer.controller !== undefined }] : []
  })
  return originals.find(each => each.hasController) ?? originals[0]
}
