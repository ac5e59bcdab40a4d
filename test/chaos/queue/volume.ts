// High-volume scenarios: many jobs overtake one delayed job, and their disk space is freed once
// they are finished.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { globSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { bytes, Kafka, type Queue } from '@klamm/client'
import { eventually } from '../../integration/eventually.ts'
import { type Scenario, startBrokers } from './scenario.ts'

const weekMs = 7 * 86_400_000
const mebibyte = 1024 * 1024

/** Each payload starts with the job's number. */
async function addMany(queue: Queue<Uint8Array>, count: number, size: number): Promise<void> {
  const perCall = Math.min(1_000, Math.ceil((4 * mebibyte) / size))
  const filler = randomBytes(size)
  for (let first = 0; first < count; first += perCall) {
    const jobs = Array.from({ length: Math.min(perCall, count - first) }, (_, i) => {
      const data = Buffer.from(filler)
      data.writeUInt32BE(first + i)
      return { name: 'job', data }
    })
    await queue.addBulk(jobs)
  }
}

/** Completes the `count` jobs of `addMany`; the one job that is delayed for a week must remain. */
async function completeAll(queue: Queue<Uint8Array>, count: number): Promise<void> {
  const completed = new Set<number>()
  const names = new Set<string>()
  await using worker = queue.worker(job => void names.add(job.name), { concurrency: 100 })
  worker.on('completed', job => completed.add(Buffer.from(job.data.subarray(0, 4)).readUInt32BE()))
  const progress = () => `completing ${count} jobs (${completed.size} so far)`
  await eventually(async () => completed.size === count || undefined, progress, 600_000)
  assert.deepEqual([...names], ['job'])
  const { waiting, active, delayed, dead } = await queue.getJobCounts()
  assert.deepEqual(
    { waiting, active, delayed, dead },
    { waiting: 0, active: 0, delayed: 1, dead: 0 },
  )
}

async function queueWithDelayedJob(
  brokers: readonly string[],
  history?: { readonly bytes: number },
): Promise<Queue<Uint8Array>> {
  const queue = await new Kafka({ brokers, logger: 'error' }).queue('jobs', {
    data: bytes(),
    history,
  })
  await queue.add('next week', Buffer.alloc(4, 0xff), { delay: weekMs })
  return queue
}

export async function passing(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario)
  await using queue = await queueWithDelayedJob(cluster.bootstrapServers)
  const [count, startMs] = [100_000, performance.now()]
  await addMany(queue, count, 100)
  await completeAll(queue, count)
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(1)
  return `${count} jobs overtook a job that is delayed for a week, in ${seconds} s`
}

/**
 * The files may be larger than the space in use, because the newest segment file (256 MiB) need not
 * shrink (docs/internals/design/storage.md#reclaiming-space).
 */
const maxUsedMiB = 32
const maxFilesMiB = maxUsedMiB + 288

export async function disk(scenario: Scenario): Promise<string> {
  await using cluster = await startBrokers(scenario, { zones: 1, durability: 'os' })
  // The default history alone would keep 48 MiB of these jobs.
  await using queue = await queueWithDelayedJob(cluster.bootstrapServers, { bytes: 4 * mebibyte })
  const usage = async () => {
    const used = /^klamm_disk_used_bytes\S* (\S+)/m.exec(await cluster.metrics())?.[1]
    return { used: Math.round(Number(used) / mebibyte), files: filesMiB(scenario.directory) }
  }
  const count = 16_000
  await addMany(queue, count, 64 * 1024)
  const before = await usage()
  assert.ok(
    before.files > maxFilesMiB,
    `the jobs must fill more than ${maxFilesMiB} MiB of files, got ${before.files} MiB`,
  )
  await completeAll(queue, count)
  let after = before
  await eventually(
    async () => {
      after = await usage()
      return (after.used <= maxUsedMiB && after.files <= maxFilesMiB) || undefined
    },
    () => `freeing disk space (${JSON.stringify(after)} MiB)`,
    180_000,
  )
  assert.equal((await queue.getDelayed())[0]?.name, 'next week')
  return `finishing ${count} jobs reduced the used space from ${before.used} to ${after.used} MiB, and the files from ${before.files} to ${after.files} MiB`
}

function filesMiB(directory: string): number {
  // Unlike a recursive readdir, this skips a segment that the broker has just removed.
  const blocks = globSync('**', { cwd: directory }).map(
    path => statSync(join(directory, path), { throwIfNoEntry: false })?.blocks ?? 0,
  )
  return Math.round((512 * blocks.reduce((sum, each) => sum + each, 0)) / mebibyte)
}
