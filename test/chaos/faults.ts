// The faults that can be injected into a broker. Each is applied for a while and then reverted.

import type { LinkState } from './broker-network.ts'
import { deaths } from './deaths.ts'
import type { Fault, FaultContext } from './fault.ts'
import type { HostState } from './ill-host.ts'

/** Less than an hour, or brokers would reject clients' timestamps as too far in the future. */
const clockErrorMs = 50 * 60_000

export const faults: readonly Fault[] = [
  {
    name: 'kill',
    description: 'kill -9, and a new start once the others have taken over',
    async inflict({ brokers, brokerId, flows }) {
      await brokers.end(brokerId, 'SIGKILL')
      await flows()
      await brokers.start(brokerId)
    },
  },
  {
    name: 'pause',
    description: 'SIGSTOP, and SIGCONT after a while: it believes that it leads still',
    async inflict({ brokers, brokerId, sleep, pauseMs }) {
      brokers.signal(brokerId, 'SIGSTOP')
      await sleep(pauseMs)
      brokers.signal(brokerId, 'SIGCONT')
    },
  },
  {
    name: 'isolate',
    description: 'no link to the other brokers; clients reach it, and it answers what it believes',
    inflict: context => withLinks(context, { isHeld: true }, { isHeld: true }),
  },
  {
    name: 'mute',
    description: 'it hears the other brokers, and they hear nothing of it',
    inflict: context => withLinks(context, { isHeld: true }, {}),
  },
  {
    name: 'deaf',
    description: 'the other brokers hear it, and it hears nothing of them',
    inflict: context => withLinks(context, {}, { isHeld: true }),
  },
  {
    name: 'slow',
    description: 'what it says to other brokers, and they to it, takes 200 ms more',
    needs: 'delay',
    inflict: context => withLinks(context, { delayMs: 200 }, { delayMs: 200 }),
  },
  {
    name: 'lossy',
    description: 'every tenth packet between it and the other brokers is lost',
    needs: 'lose',
    inflict: context => withLinks(context, { lossShare: 0.1 }, { lossShare: 0.1 }),
  },
  {
    name: 'full-disk',
    description: 'somebody fills its disk to the last byte, and empties it after a while',
    needs: 'disk',
    async inflict({ brokers, brokerId, sleep, pauseMs }) {
      const disk = brokers.hosts.get(brokerId)?.disk
      disk?.fill()
      await sleep(pauseMs)
      disk?.empty()
      // The broker may exit if the disk fills up in the middle of a write.
      if (!brokers.isRunning(brokerId)) await brokers.start(brokerId)
    },
  },
  {
    name: 'slow-disk',
    description: 'every flush takes half a second more',
    needs: 'host',
    inflict: context => withHost(context, { flushDelayMs: 500 }),
  },
  {
    name: 'broken-disk',
    description: 'flushes fail: it has to end, and is started again on a good disk',
    needs: 'host',
    async inflict({ brokers, brokerId }) {
      const host = brokers.hosts.get(brokerId)?.illHost
      host?.set({ isFlushFailing: true })
      await brokers.ended(brokerId)
      host?.set({})
      await brokers.start(brokerId)
    },
  },
  {
    name: 'clock-ahead',
    description: 'its time of day jumps 50 minutes ahead, and back after a while',
    needs: 'host',
    inflict: context => withHost(context, { clockAheadMs: clockErrorMs }),
  },
  {
    name: 'clock-behind',
    description: 'its time of day jumps 50 minutes back, and ahead after a while',
    needs: 'host',
    inflict: context => withHost(context, { clockAheadMs: -clockErrorMs }),
  },
  ...deaths,
]

/** Applies the given states to the broker's outgoing and incoming peer links for `pauseMs`. */
async function withLinks(
  { brokers, brokerId, sleep, pauseMs }: FaultContext,
  ofIt: LinkState,
  toIt: LinkState,
): Promise<void> {
  for (const other of brokers.brokerIds) {
    if (other === brokerId) continue
    brokers.network.set(brokerId, other, ofIt)
    brokers.network.set(other, brokerId, toIt)
  }
  await sleep(pauseMs)
  brokers.network.heal()
}

/** Applies the given state to the broker's host for `pauseMs`. */
async function withHost(
  { brokers, brokerId, sleep, pauseMs }: FaultContext,
  state: HostState,
): Promise<void> {
  const host = brokers.hosts.get(brokerId)?.illHost
  host?.set(state)
  await sleep(pauseMs)
  host?.set({})
}
