// Makes a last restore point before all brokers of a cluster stop together.

import { type Clock, waitAtMost } from '@klamm/base/env'
import type { NodeHandle } from './launcher.ts'

/** In ms. Attempts go on for long enough to elect a controller. A broker limits its own upload. */
const times = { attemptsMs: 5_000, pauseMs: 100, limitMs: 16_000 }

/** Resolves with the reason if the backup may lack an acknowledged write. */
export async function makeLastPoint(
  nodes: readonly Pick<NodeHandle, 'closeBackup'>[],
  clock: Clock,
): Promise<string | undefined> {
  async function attempts(): Promise<string | undefined> {
    const endMs = clock.monotonicMs() + times.attemptsMs
    await Promise.all(nodes.map(node => node.closeBackup?.('closeClients')))
    for (;;) {
      const results = await Promise.all(nodes.map(node => node.closeBackup?.('upload')))
      const result = results.find(each => each !== undefined)
      if (result !== undefined && result.problem === undefined) return undefined
      if (clock.monotonicMs() >= endMs) return result?.problem ?? 'no controller is elected'
      await clock.sleep(times.pauseMs)
    }
  }
  return await waitAtMost(attempts(), clock, times.limitMs, () => 'a broker does not respond')
}
