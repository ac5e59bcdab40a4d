// The background scrub finds corruption even if no client reads the log.

import { expect, test } from 'vitest'
import { pacerOn } from '../testing/pacer.ts'
import { settled } from '../testing/turns.ts'
import type { Partition } from './partition.ts'
import { Scrub } from './scrub.ts'
import { appendTo, damage, openReplica, takeDescriptors } from './testing/replica.ts'

const value = 'x'.repeat(100_000)

async function scrubbed() {
  const replica = await openReplica()
  const { clock, partition } = replica
  for (let i = 0; i < 5; i++) appendTo(partition.log, 1, { values: [value] })
  await settled()
  const current = new Set([partition])
  const partitions = {
    get: () => (current.has(partition) ? partition : undefined),
    [Symbol.iterator]: () => current.values() as Iterator<Partition>,
  }
  const reads: number[] = []
  const { log } = partition
  const read = log.read.bind(log)
  Object.assign(log, {
    read(...args: Parameters<typeof log.read>) {
      reads.push(args[0])
      return read(...args)
    },
  })
  const failures: unknown[] = []
  const scrub = Scrub.start({
    pacer: pacerOn(clock),
    clock,
    partitions,
    onFailure: error => failures.push(error),
  })
  const pass = async (ms: number) => {
    // The pacer's turn follows the pause.
    for (const each of [ms, 0]) {
      clock.advance(each)
      await settled()
    }
  }
  return { ...replica, current, reads, failures, scrub, pass }
}

test('a scrub pass reads all durable batches in small steps, and then pauses', async () => {
  const { clock, reads, scrub, pass } = await scrubbed()
  await pass(1_000)
  expect(reads).toEqual([0])
  for (let i = 0; i < 10; i++) await pass(10)
  expect(reads).toEqual([0, 1, 2, 3, 4])
  await pass(3_600_000)
  expect(reads).toHaveLength(6)
  await scrub[Symbol.asyncDispose]()
  expect(clock.pendingTimers).toBe(0)
})

test('if the replicas open late, the first pass starts as soon as they are open', async () => {
  const { partition, current, reads, scrub, pass } = await scrubbed()
  current.delete(partition)
  await pass(1_000)
  await pass(1_000)
  current.add(partition)
  await pass(1_000)
  expect(reads).toEqual([0])
  await scrub[Symbol.asyncDispose]()
})

test('batches appended during a pass are read in the next pass', async () => {
  const { partition, reads, scrub, pass } = await scrubbed()
  await pass(1_000)
  appendTo(partition.log, 1, { values: [value] })
  for (let i = 0; i < 10; i++) await pass(10)
  expect(reads).toEqual([0, 1, 2, 3, 4])
  await pass(3_600_000)
  for (let i = 0; i < 10; i++) await pass(10)
  expect(reads.slice(5)).toEqual([0, 1, 2, 3, 4, 5])
  await scrub[Symbol.asyncDispose]()
})

test('reports corruption in the same way as any other read', async () => {
  const replica = await scrubbed()
  const { damages, failures, scrub, pass } = replica
  damage(replica)
  await pass(1_000)
  expect([damages.length, failures]).toEqual([1, []])
  await scrub[Symbol.asyncDispose]()
})

test('continues from the new log start offset if it advances during a pass', async () => {
  const { partition, reads, failures, scrub, pass } = await scrubbed()
  await pass(1_000)
  partition.log.advanceStart(3)
  for (let i = 0; i < 5; i++) await pass(10)
  expect([reads, failures]).toEqual([[0, 3, 4], []])
  await scrub[Symbol.asyncDispose]()
})

test('stops reading a replica that is removed during a pass', async () => {
  const { partition, current, reads, failures, scrub, pass } = await scrubbed()
  await pass(1_000)
  current.delete(partition)
  await pass(10)
  await pass(10)
  expect([reads, failures]).toEqual([[0], []])
  await scrub[Symbol.asyncDispose]()
})

test('without a free file descriptor, a log is read in the next pass', async () => {
  const { partition, reads, damages, failures, scrub, pass } = await scrubbed()
  const free = takeDescriptors(partition)
  await pass(1_000)
  free()
  await pass(3_600_000)
  expect([reads, damages, failures]).toEqual([[0], [], []])
  await scrub[Symbol.asyncDispose]()
})
