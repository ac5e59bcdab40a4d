// The `rates` load: the service with twenty queues at rising rates, until a system falls behind.

import { untilQuiet } from '../against/quiet.ts'
import { thorough } from '../against/steady-state.ts'
import { percentileOf } from '../report.ts'
import { roundsOf } from '../rounds.ts'
import type { Entrant } from './entrants.ts'
import type { Plan } from './figures.ts'
import { Service } from './many-queues.ts'
import { keptUp, type Turn } from './rates-page.ts'

/** No rate is more than twice the one before, so that the last turn leaves a small backlog. */
const rates = [125, 250, 500, 1_000, 2_000, 3_000, 4_500, 7_000, 10_000, 15_000, 25_000, 40_000]
const warmUpRate = 500

export async function measureRates(
  entrants: readonly Entrant[],
  { rounds, isQuick }: Plan,
): Promise<Turn[]> {
  const [warmUpSeconds, turnSeconds] = isQuick ? [1, 2] : [20, 10]
  const turns: Turn[] = []
  for (const { round, subjects } of roundsOf(entrants, { rounds: rounds ?? (isQuick ? 1 : 3) })) {
    for (const entrant of subjects) {
      // Near its limit a system needs the whole machine, so no other one stays up.
      await untilQuiet(thorough)
      await using stack = new AsyncDisposableStack()
      const service = await Service.start(stack, entrant)
      const { name: system, durability = 'unknown' } = entrant
      await service.load(warmUpRate, warmUpSeconds)
      // What the warm-up has left to do must not count for the lowest rate.
      await service.load(Math.min(...rates), turnSeconds / 2)
      for (const rate of isQuick ? rates.slice(0, 2) : rates) {
        const { latenciesMs, behindMs } = await service.load(rate, turnSeconds, 'due')
        const [p50Ms, p99Ms] = [percentileOf(latenciesMs, 50), percentileOf(latenciesMs, 99)]
        const turn = { system, durability, round, rate, p50Ms, p99Ms, behindMs }
        turns.push(turn)
        const [p50, p99, behind] = [p50Ms, p99Ms, behindMs].map(Math.round)
        console.error(`${system}, ${rate} jobs/s: p50 ${p50}, p99 ${p99}, behind ${behind} ms`)
        if (!keptUp(turn)) break
      }
      await service.verify()
    }
  }
  return turns
}
