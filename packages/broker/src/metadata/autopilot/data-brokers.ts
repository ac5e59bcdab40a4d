// Chooses the brokers that store data: as many zones as possible, and then the lowest ids. Those
// are the oldest instances, which an autoscaler stops last.

import { assert } from '@klamm/base'
import {
  countInZone,
  isFit,
  isGoing,
  isGone,
  lowest,
  type Member,
  stays,
  staysSlow,
} from './members.ts'
import type { Decision } from './stored.ts'

export interface DataBrokerInput {
  readonly members: readonly Member[]
  /** The data brokers so far. */
  readonly current: readonly number[]
  /** The brokers that have a replica. */
  readonly holders: ReadonlySet<number>
  /** The value of klamm.autopilot.data.brokers. */
  readonly most: number
  /** The brokers that are waited for without end if only one copy would remain (PILOT-8). */
  readonly awaited: readonly number[]
}

export interface DataBrokers {
  /** Sorted. Empty only if `current` has no member and no broker is fit. */
  readonly ids: readonly number[]
  readonly decisions: readonly Decision[]
  /** The standby that takes over if a data broker that has fallen silent does not come back. */
  readonly nextInLine: number | undefined
}

export function chooseDataBrokers(input: DataBrokerInput): DataBrokers {
  const { members, current, holders, most, awaited } = input
  let data = members.filter(({ id }) => current.includes(id))
  const decisions: Decision[] = []
  const change = (out: Member | undefined, taken: Member | undefined, reason: string): void => {
    data = [...data.filter(each => each !== out), ...(taken === undefined ? [] : [taken])]
    decisions.push({ action: actionOf(out, taken), reason })
  }
  const standbys = () => members.filter(each => isFit(each) && !data.includes(each))
  const bestStandby = (out?: Member) => {
    const others = data.filter(each => each !== out)
    // One that has replicas already takes over without copying.
    return lowest(standbys(), each => [
      staysSlow(each),
      countInZone(each, others),
      !holders.has(each.id),
    ])
  }
  while (data.length > most) {
    const out = lowest(data, each => [stays(each), -countInZone(each, data), -each.id])
    change(out, undefined, `at most ${most} brokers store data`)
  }
  for (const out of data.filter(isGoing)) {
    const taken = bestStandby(out)
    if (taken !== undefined) change(out, taken, whyGoing(out))
  }
  for (const out of data.filter(staysSlow)) {
    const taken = bestStandby(out)
    if (taken !== undefined && !staysSlow(taken)) change(out, taken, `broker ${out.id} stays slow`)
  }
  for (let taken = bestStandby(); taken && data.length < most; taken = bestStandby()) {
    change(undefined, taken, `fewer than ${most} brokers store data`)
  }
  // The cluster shrinks only while a data broker remains to take the replicas.
  for (const out of data.some(stays) ? data.filter(isGone) : []) {
    if (data.length > 2 || !awaited.includes(out.id)) change(out, undefined, whyGoing(out))
  }
  // A stopping broker has seconds to hand over, so no optional move competes with it.
  const isCalm = data.every(stays) && members.every(each => !each.isActive || stays(each))
  const better = isCalm ? improvement(data, standbys(), holders) : undefined
  if (better !== undefined) change(...better)
  assert(data.length <= most, 'at most klamm.autopilot.data.brokers brokers store data')
  const silent = data.find(({ isActive }) => !isActive)
  return {
    ids: data.map(({ id }) => id).sort((a, b) => a - b),
    decisions,
    nextInLine: silent && bestStandby(silent)?.id,
  }
}

/**
 * A standby that is a better choice than a healthy data broker. One that still has replicas has
 * just returned, and taking it back at once saves the rest of the copying.
 */
function improvement(
  data: readonly Member[],
  standbys: readonly Member[],
  holders: ReadonlySet<number>,
): readonly [out: Member, taken: Member, reason: string] | undefined {
  const swaps = standbys
    .filter(({ id, isSettled }) => isSettled || holders.has(id))
    // Without load, a broker that was replaced for being slow only seems to have recovered.
    .filter(({ demotion }) => demotion?.isLasting !== true)
    .flatMap(taken =>
      data.map(out => {
        const others = data.filter(each => each !== out)
        return { out, taken, zoneGain: countInZone(out, others) - countInZone(taken, others) }
      }),
    )
    .filter(({ out, taken, zoneGain }) => zoneGain > 0 || (zoneGain === 0 && taken.id < out.id))
  const best = lowest(swaps, ({ out, taken, zoneGain }) => [-zoneGain, taken.id, -out.id])
  if (best === undefined) return undefined
  const reason =
    best.zoneGain > 0
      ? 'that spreads the data over more zones'
      : 'it is the older instance, and those are usually stopped last'
  return [best.out, best.taken, reason]
}

function actionOf(out: Member | undefined, taken: Member | undefined): string {
  if (taken === undefined) return `broker ${out?.id} no longer stores data`
  return `broker ${taken.id} stores data${out === undefined ? '' : ` in place of broker ${out.id}`}`
}

function whyGoing({ id, intent, isExpired, hasEnded }: Member): string {
  if (intent === 'leave') return `broker ${id} is leaving`
  if (isExpired) return `broker ${id} has been away for klamm.autopilot.replace.after.ms`
  if (intent === 'stop') return `broker ${id} is stopping`
  return `broker ${id} ${hasEnded ? 'has stopped' : 'does not respond'}`
}
