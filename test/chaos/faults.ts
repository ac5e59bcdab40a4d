// The faults that can be injected into a broker. Each is applied for a while and then reverted.

import type { LinkState } from './broker-network.ts'
import { crashFaults } from './crash-faults.ts'
import type { Fault, FaultContext } from './fault.ts'
import type { HostState } from './host-faults.ts'

/** Less than an hour, or brokers would reject clients' timestamps as too far in the future. */
const clockErrorMs = 50 * 60_000

export const faults: readonly Fault[] = [
  {
    name: 'kill',
    description: 'kill -9, and a new start once the others have taken over',
    async inject({ brokers, brokerId, waitForAcks }) {
      await brokers.stop(brokerId, 'SIGKILL')
      await waitForAcks()
      await brokers.start(brokerId)
    },
  },
  {
    name: 'pause',
    description: 'SIGSTOP, and SIGCONT after a while: it believes that it leads still',
    async inject({ brokers, brokerId, sleep, pauseMs }) {
      brokers.signal(brokerId, 'SIGSTOP')
      await sleep(pauseMs)
      brokers.signal(brokerId, 'SIGCONT')
    },
  },
  {
    name: 'isolate',
    description: 'no link to the other brokers; clients reach it, and it answers what it believes',
    inject: context => withLinks(context, { isHeld: true }, { isHeld: true }),
  },
  {
    name: 'mute',
    description: 'it hears the other brokers, and they hear nothing of it',
    inject: context => withLinks(context, { isHeld: true }, {}),
  },
  {
    name: 'deaf',
    description: 'the other brokers hear it, and it hears nothing of them',
    inject: context => withLinks(context, {}, { isHeld: true }),
  },
  {
    name: 'slow',
    description: 'what it says to other brokers, and they to it, takes 200 ms more',
    needs: 'delay',
    inject: context => withLinks(context, { delayMs: 200 }, { delayMs: 200 }),
  },
  {
    name: 'lossy',
    description: 'every tenth packet between it and the other brokers is lost',
    needs: 'lose',
    inject: context => withLinks(context, { lossRate: 0.1 }, { lossRate: 0.1 }),
  },
  {
    name: 'full-disk',
    description: 'somebody fills its disk to the last byte, and empties it after a while',
    needs: 'disk',
    async inject({ brokers, brokerId, sleep, pauseMs }) {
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
    inject: context => withHost(context, { flushDelayMs: 500 }),
  },
  {
    name: 'broken-disk',
    description: 'flushes fail: it has to end, and is started again on a good disk',
    needs: 'host',
    async inject({ brokers, brokerId }) {
      const host = brokers.hosts.get(brokerId)?.hostFaults
      host?.set({ isFlushFailing: true })
      await brokers.exited(brokerId)
      host?.set({})
      await brokers.start(brokerId)
    },
  },
  {
    name: 'clock-ahead',
    description: 'its time of day jumps 50 minutes ahead, and back after a while',
    needs: 'host',
    inject: context => withHost(context, { clockAheadMs: clockErrorMs }),
  },
  {
    name: 'clock-behind',
    description: 'its time of day jumps 50 minutes back, and ahead after a while',
    needs: 'host',
    inject: context => withHost(context, { clockAheadMs: -clockErrorMs }),
  },
  ...crashFaults,
]

/** Applies the given states to the broker's outgoing and incoming peer links for `pauseMs`. */
async function withLinks(
  { brokers, brokerId, sleep, pauseMs }: FaultContext,
  outgoing: LinkState,
  incoming: LinkState,
): Promise<void> {
  for (const other of brokers.brokerIds) {
    if (other === brokerId) continue
    brokers.network.set(brokerId, other, outgoing)
    brokers.network.set(other, brokerId, incoming)
  }
  await sleep(pauseMs)
  brokers.network.heal()
}

/** Applies the given state to the broker's host for `pauseMs`. */
async function withHost(
  { brokers, brokerId, sleep, pauseMs }: FaultContext,
  state: HostState,
): Promise<void> {
  const host = brokers.hosts.get(brokerId)?.hostFaults
  host?.set(state)
  await sleep(pauseMs)
  host?.set({})
}
