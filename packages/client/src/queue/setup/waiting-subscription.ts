// A subscription that is made before the cluster has its level. `subscribe` must resolve, or else
// the deploy that allows the upgrade would never end.

import { levels } from '@klamm/protocol/levels'
import { setOffsets } from '../../admin/group-offsets.ts'
import type { ClientCore } from '../../core.ts'
import { reportLevelWait } from '../cluster/level-waits.ts'
import { needsLevel } from '../errors/errors.ts'
import { warnOf } from './declaring.ts'
import {
  contextOf,
  keptStartMetadata,
  keptStartOf,
  positionOf,
  type SubscribeRequest,
  subscribe,
} from './subscriptions.ts'

const pollMs = 5_000
/** A group without members loses its offsets after `offsets.retention.minutes`. */
const renewMs = 3_600_000

/** Keeps the start as the group's offsets, and subscribes from there after the upgrade. */
export async function subscribeLater(core: ClientCore, request: SubscribeRequest): Promise<void> {
  const { topic, name, from, isOpen = () => true } = request
  const context = contextOf(core, topic, name)
  const { clock } = core.env
  let keptAtMs = 0
  const keepStart = async (): Promise<void> => {
    // Read first, so that it is no later than a start which another process has kept and used.
    const { offsets } = await positionOf(core, topic, from)
    const partitions = ((await keptStartOf(context)) ?? offsets).map((offset, partition) => ({
      partition,
      offset,
      metadata: keptStartMetadata,
    }))
    await setOffsets(core, { groupId: context.name, topic, partitions })
    keptAtMs = clock.monotonicMs()
  }
  await keepStart()
  warnOf(context, `its events wait: ${needsLevel('subscriptions', 'a subscription').message}`)
  reportLevelWait(context, 'subscriptions', 'the events of the subscription wait', isOpen)
  core.scope.spawn('subscribing after an upgrade', async signal => {
    for (let logged = ''; isOpen(); await (clock.background ?? clock).sleep(pollMs, signal)) {
      try {
        if (await context.level.reaches(levels.subscriptions, signal))
          return await subscribe(core, request)
        if (clock.monotonicMs() - keptAtMs > renewMs) await keepStart()
      } catch (error) {
        const { message } = error as Error
        if (message !== logged && !signal.aborted) warnOf(context, `its events wait: ${message}`)
        logged = message
      }
    }
  })
}
