// Evens out replicas and leaders among the data brokers. Each change improves, in this order, the
// spread over zones, the balance of one topic, or the balance of all topics. So the changes end.

import { type Layout, type Place, regularOf, type Tally } from './layout.ts'
import { lowest } from './members.ts'

/** Call only when no replica is being moved, and all data brokers have settled. */
export function evenOut(layout: Layout, movesLeaders: boolean): void {
  // A user has chosen the brokers of a pinned topic, and a partition that lags needs no more work.
  const places = layout.places.filter(
    ({ policy, partition }) =>
      !policy.isPinned && partition.isr.length === partition.replicas.length,
  )
  for (const place of places) if (!layout.isRoundFull) evenReplicas(layout, place)
  // Moving replicas changes the leaders too, so those come afterwards.
  if (!layout.isIdle || !movesLeaders) return
  for (const place of places) if (!layout.isRoundFull) evenLeader(layout, place)
}

function evenReplicas(layout: Layout, place: Place): void {
  const replicas = regularOf(place)
  const main = layout.mainReplicas(place)
  const moves = layout.targets(place).flatMap(taken =>
    layout.data
      .filter(({ id }) => replicas.includes(id))
      .map(out => {
        const zones = layout.zoneMates(out, place, out.id) - layout.zoneMates(taken, place, out.id)
        const gains =
          place.policy.main === undefined
            ? [zones, ...gainsOf([place.load.replicas, layout.load.replicas], out.id, taken.id)]
            : [main?.includes(taken.id) && !main.includes(out.id) ? 1 : 0]
        return { out, taken, gains }
      }),
  )
  const best = bestOf(moves.filter(({ taken }) => !layout.isBusy(taken)))
  if (best !== undefined) layout.copy(place, best.taken.id, best.out.id, 'replicas are uneven')
}

function evenLeader(layout: Layout, place: Place): void {
  const { leader } = place.partition
  const replicas = regularOf(place)
  const [preferred = leader] = replicas
  const mayLead = (id: number) => layout.isData(id) && layout.members.get(id)?.isFull === false
  const tallies = [place.load.leaders, layout.load.leaders]
  const main = layout.mainReplicas(place)
  const options = replicas.filter(mayLead).map(id => {
    if (place.policy.main !== undefined) return { id, gains: [id === main?.[0] ? 1 : 0] }
    return { id, gains: gainsOf(tallies, preferred, id) }
  })
  const id = bestOf(options)?.id ?? preferred
  if ((id === preferred && id === leader) || !mayLead(id)) return
  layout.prefer(place, id, { action: 'moving leaderships', reason: 'leaders are uneven' })
}

/** For each tally, half of what its sum of squares loses if one unit moves between the brokers. */
function gainsOf(tallies: readonly Tally[], from: number, to: number): number[] {
  return tallies.map(tally => tally.of(from) - tally.of(to) - 1)
}

/** The option with the highest gains, if the first of them that is not zero is positive. */
function bestOf<T extends { readonly gains: readonly number[] }>(options: readonly T[]) {
  const best = lowest(options, ({ gains }) => gains.map(gain => -gain))
  return (best?.gains.find(gain => gain !== 0) ?? 0) > 0 ? best : undefined
}
