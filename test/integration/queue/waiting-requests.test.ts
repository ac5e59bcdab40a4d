import { setTimeout as sleep } from 'node:timers/promises'
import { collectGarbage } from '@klamm/base/collect-garbage'
import { startCluster } from '@klamm/cluster'
import { expect, test } from 'vitest'

test("an idle worker keeps no block of Node's buffer pool alive", async () => {
  // A broker in this thread would hold parts of the blocks too.
  await using cluster = await startCluster({ mode: 'worker', zones: 1 })
  const client = cluster.client()
  const queue = await client.queue('q')
  await using workers = new AsyncDisposableStack()
  const blocks: WeakRef<object>[] = []
  for (let i = 0; i < 20; i++) {
    const { buffer } = Buffer.allocUnsafe(1)
    workers.use(queue.worker(() => {}))
    await sleep(100)
    blocks.push(new WeakRef(buffer))
    while (Buffer.allocUnsafe(1_000).buffer === buffer);
  }
  await sleep(100)
  collectGarbage({ shrinks: false })
  expect(blocks.filter(each => each.deref()).length).toBeLessThan(10)
})
