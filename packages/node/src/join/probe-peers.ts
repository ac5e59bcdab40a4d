// Looks for the other brokers, for a broker that has no controller. It connects as a guest, which
// changes nothing on the other side.

import type { PeerProbe, ProbePeers } from '@klamm/broker'
import type { Lineage } from '../directory/generation.ts'
import { isLater } from '../peers/fence.ts'
import type { TcpAddress } from '../peers/guest.ts'
import { ask, type Seen, type SurveyEnv, survey } from './survey.ts'

export interface ProbeOptions extends SurveyEnv {
  readonly clusterId: string
  readonly lineage: Lineage
  readonly join: readonly TcpAddress[]
  /** The configured voters. */
  readonly contacts: ReadonlyMap<number, TcpAddress>
}

export function peerProber(options: ProbeOptions): ProbePeers {
  const look = { wants: 'look' } as const
  return async (registered, signal) => {
    const known = [...options.contacts, ...registered].map(async ([brokerId, address]) =>
      probesOf(options, address, await ask(options, address, look, signal), brokerId),
    )
    const targets = options.join.map(entry => ({ entry, source: 'listed' as const }))
    const found = survey(options, targets, look, signal).then(seen =>
      seen.flatMap(({ at, answer }) => probesOf(options, at, answer, undefined)),
    )
    const probes = await Promise.all([...known, found])
    signal.throwIfAborted()
    return probes.flat()
  }
}

/** `brokerId` is the broker that was expected at the address. */
function probesOf(
  { clusterId, lineage }: ProbeOptions,
  address: TcpAddress,
  answer: Seen['answer'],
  brokerId: number | undefined,
): PeerProbe[] {
  const taken = (kind: PeerProbe['kind'], by: string): PeerProbe => {
    return { address, brokerId, kind, problem: `${by} has that address` }
  }
  if (answer.kind === 'newcomer')
    return [taken('empty', 'an instance with an empty data directory')]
  if (answer.kind !== 'member') return [{ address, brokerId, ...answer }]
  if (answer.clusterId !== clusterId) return [taken('absent', 'another cluster')]
  if (isLater(lineage, answer.lineage ?? ''))
    return [taken('absent', 'a broker from before the last recovery')]
  const { brokerId: found, controller } = answer
  const member = { address, brokerId: found, kind: 'member', controller } as const
  return found === (brokerId ?? found) ? [member] : [member, taken('absent', `broker ${found}`)]
}
