// Output is refused on a full disk like a new job, so that jobs can still end.

import { expect, test, vi } from 'vitest'
import { Partition } from '../../../../packages/broker/src/partition/partition.ts'
import { onStore } from '../world.ts'

test(
  'a full disk fails the attempt that writes output, and no other',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const writes = await queue.add('writes', {})
    const silent = await queue.add('silent', {})
    using _ = vi
      .spyOn(Partition.prototype, 'diskRejection')
      .mockImplementation(appender => (appender === 'client' ? 'the disk is full' : undefined))
    const worker = queue.worker(async job => (job.name === 'writes' ? await job.write('a') : 1))
    worker.on('error', () => {})
    await expect(writes.waitUntilFinished()).rejects.toThrow('the disk is full')
    expect(await silent.waitUntilFinished()).toBe(1)
    const entries = queue.output(writes.id)[Symbol.asyncIterator]()
    await expect(entries.next()).rejects.toThrow('the disk is full')
  }),
)
