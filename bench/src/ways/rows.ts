// The two loads, each measured together with the brokers' garbage collections.

import { javaConsumer, javaProducer, type Load } from '../against/loads.ts'
import type { Measurement } from '../against/metrics.ts'
import type { Row } from '../against/rows.ts'
import { fixedSteps, perByte, type Session } from '../against/session.ts'
import { growth } from '../against/steady-state.ts'
import type { Shape } from '../against/systems/system.ts'
import { collectionsOf } from './collections.ts'
import { sample } from './sampled.ts'

export const loads = ['produce', 'consume'] as const

const recordBytes = 1_024
/** A little more than the topic retains. */
const fillRecords = 900_000

export interface Settings {
  readonly loads: readonly (typeof loads)[number][]
  readonly batchBytes: number
  readonly hasTls: boolean
  readonly hasPerf: boolean
}

/** These rows share a cluster. */
export function rowsOf({ loads: chosen, batchBytes, hasTls, hasPerf }: Settings): Row[] {
  const shape: Shape = { brokers: 3, durability: 'os', hasTls }
  const producer = javaProducer({ recordBytes, acks: 'all' }, batchBytes)
  const measures: Record<(typeof loads)[number], Row['measure']> = {
    produce: session => measure(session, producer, session.timing.minWarmUpSteps, hasPerf),
    async consume(session) {
      if (!chosen.includes('produce')) await session.store(producer, fillRecords)
      return await measure(
        session,
        javaConsumer(recordBytes),
        session.timing.loadWarmUpSteps,
        hasPerf,
      )
    },
  }
  const suffix = `${batchBytes}${hasTls ? '-tls' : ''}`
  return chosen.map(load => ({ name: `${load}-${suffix}`, shape, measure: measures[load] }))
}

async function measure(
  session: Session,
  load: Load,
  warmUpSteps: number,
  hasPerf: boolean,
): Promise<Measurement> {
  const totals: ReturnType<typeof collectionsOf>[] = []
  let collectingPercent: (() => Promise<number>) | undefined
  const start: Load['start'] = async (cluster, stack) => {
    const progress = await load.start(cluster, stack)
    let steps = 0
    return async () => {
      const state = await progress()
      totals.push(collectionsOf(cluster))
      // The session takes its first sample after it has seen a record.
      if (state.records > 0 && ++steps === warmUpSteps + 2 && hasPerf && totals.at(-1))
        collectingPercent = sample(cluster, fixedSteps * session.timing.stepMs)
      return state
    }
  }
  const samples = await session.fixed({ ...load, start }, warmUpSteps)
  const [first, last] = [totals.at(-samples.length), totals.at(-1)]
  if (first === undefined || last === undefined) return perByte(samples, load)
  const percentOf = (seconds: number): number => (100 * seconds) / growth(samples, 'cpuSeconds')
  const gigabytes = (growth(samples, 'records') * recordBytes) / 1e9
  return {
    ...perByte(samples, load),
    ...(collectingPercent && { 'GC CPU %': await collectingPercent() }),
    'GC %': percentOf(last.seconds - first.seconds),
    'V8 helpers %': percentOf(last.helperSeconds - first.helperSeconds),
    'full GCs/GB': (last.fullCount - first.fullCount) / gigabytes,
  }
}
