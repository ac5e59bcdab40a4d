// Jobs whose data travels beside the JSON of the requests.

import { Buffer } from 'node:buffer'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Leaders } from '../../../../packages/client/src/queue/store/leaders.ts'
import { onStore } from '../world.ts'

const sizes = [0, 100, 1_023, 1_024, 1_025, 200, 300_000, 5_000]
const dataOf = (size: number) => Buffer.from(Array.from({ length: size }, (_, i) => i * 7 + size))
const raw = {
  serialize: (bytes: Uint8Array) => bytes,
  deserialize: (bytes: Uint8Array) => Buffer.from(bytes),
}

/** Has the client send all data inside the JSON. */
function sendInline(): void {
  const { send } = Leaders.prototype
  const spy = vi.spyOn(Leaders.prototype, 'send')
  spy.mockImplementation(function (this: Leaders, api, partition, body, options) {
    const inline = (waitMs: number): string => {
      const content = body(waitMs)
      if (typeof content === 'string') return content
      const left = content.data.map(bytes => Buffer.from(bytes).toString('base64'))
      return content.text.replaceAll('"data":true', () => `"data":"${left.shift()}"`)
    }
    return send.call(this, api, partition, inline, options)
  })
  onTestFinished(() => spy.mockRestore())
}

test.for(['beside', 'inside'])('each job has the data that it had when added %s the JSON', how =>
  onStore(async kafka => {
    if (how === 'inside') sendInline()
    const queue = await kafka.queue<Uint8Array, string>('files', { data: raw })
    const buffers = sizes.map(dataOf)
    const adding = queue.addBulk(
      buffers.map((data, i) => ({ name: `${i}`, data, opts: i % 2 ? { delay: 100 } : {} })),
    )
    for (const buffer of buffers) buffer.fill(0)
    const added = await adding
    const isIntact = (name: string, data: Uint8Array) => dataOf(sizes[+name]!).equals(data)
    for (const { id } of added) {
      const { name, data } = (await queue.getJob(id))!
      expect(isIntact(name, data!)).toBe(true)
    }
    queue.worker(async ({ name, data }) => `${isIntact(name, data)}`, { concurrency: 20 })
    const results = await Promise.all(added.map(job => job.waitUntilFinished()))
    expect(results).toEqual(sizes.map(() => 'true'))
  })(),
)
