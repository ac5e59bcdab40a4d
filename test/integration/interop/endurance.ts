// @klamm/client produces and a group of two members consumes for a while, during which brokers may
// be killed externally. Every record must be stored exactly once and be consumed.

import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka, string } from '@klamm/client'
import { eventually } from '../eventually.ts'
import type { Member } from './client.ts'
import { openKlamm } from './klamm.ts'
import { Ledger, type StoredRecord } from './ledger.ts'
import type { Site } from './site.ts'

const partitionCount = 6
/** The pause between two sends of twenty records each. */
const pauseMs = 10
/**
 * The time allowed for the group to catch up. The most recently killed brokers may still be down.
 */
const recoveryMs = 180_000

/** Runs the workload for `seconds`, and resolves with the number of records sent. */
export async function endure(site: Site, seconds: number): Promise<number> {
  const topic = await site.newTopic(partitionCount)
  const groupId = site.newName()
  const klamm = openKlamm(site.brokers)
  const assignor = 'cooperative-sticky'
  const members = await Promise.all([1, 2].map(() => klamm.join(groupId, topic, assignor)))
  const ledger = new Ledger(site.producer, topic)
  const running = ledger.run(pauseMs)
  await sleep(seconds * 1_000)
  ledger.stop()
  const count = await running
  const seenCount = (): number =>
    new Set(members.flatMap(({ seen }: Member) => seen.map(({ value }) => value))).size
  await eventually(
    async () => seenCount() === count || undefined,
    () => `the group consuming ${count} records (got ${seenCount()})`,
    recoveryMs,
  )
  await Promise.all(members.map(member => member.leave()))
  ledger.check(await readAll(site.brokers, topic, count))
  return count
}

async function readAll(
  brokers: readonly string[],
  topic: string,
  count: number,
): Promise<StoredRecord[]> {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({
    topic,
    partition,
  }))
  const options = { partitions, fromBeginning: true, value: string() }
  await using consumer = new Kafka({ brokers }).consumer(options)
  const stored: StoredRecord[] = []
  for await (const { partition, offset, value } of consumer.messages()) {
    stored.push({ partition, offset, value })
    if (stored.length === count) break
  }
  return stored
}
