// Bugs in how a cluster deals with a broker whose clock is wrong.

import { ClockReadings } from '../../../packages/broker/src/metadata/controller/clock-readings.ts'
import { ElectionConfigs } from '../../../packages/broker/src/metadata/controller/state.ts'
import { GuardedClock } from '../../../packages/broker/src/server/guarded-clock.ts'
import { runWrongClock, wrongClocks } from '../brokers/wrong-clock.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

async function hunt(seed: number): Promise<Error | undefined> {
  const wrong = wrongClocks[(seed - 1) % wrongClocks.length]
  return wrong && (await runWrongClock(wrong, seed).then(() => undefined, violationOf))
}

export const clockMutations: readonly Mutation[] = [
  {
    name: 'clock-is-not-compared',
    what: 'the controller ignores the clocks in heartbeats',
    hunt,
    apply: () => method(ClockReadings.prototype, 'note', () => () => {}),
  },
  {
    name: 'clock-jump-is-followed-at-once',
    what: 'a leader acts on a jump of its clock before the controller has judged it',
    hunt,
    apply: () => method(GuardedClock.prototype, 'publish', () => () => {}),
  },
  {
    name: 'clock-is-ignored-in-elections',
    what: 'a preferred election returns a partition to a broker whose clock is wrong',
    hunt,
    apply: () =>
      method(ElectionConfigs.prototype, 'of', original => {
        return function (topicName) {
          return { ...original.call(this, topicName), avoidedLeaders: [] }
        }
      }),
  },
]
