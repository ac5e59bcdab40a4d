// Runs Kafka Streams with exactly_once_v2 while brokers and instances are killed. The updates of
// each word's count must be exactly 1, 2, 3 … up to the number of its input records.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { readCommitted, readStable } from '../read-committed.ts'
import { feed, killBrokers, progress, type Trial } from './trial.ts'

const words = ['ache', 'berg', 'fels', 'klamm', 'see', 'steg', 'tal']

export async function streams(trial: Trial): Promise<string> {
  const { site, jvms } = trial
  const [input, output, id] = [await site.newTopic(2), await site.newTopic(2), site.newName()]
  await jvms.compile('RunningCount.java')
  const start = (name: string): void =>
    jvms.start(name, 'RunningCount', {
      input,
      output,
      'application.id': id,
      'bootstrap.servers': site.brokers.join(','),
      'processing.guarantee': 'exactly_once_v2',
      'state.dir': join(jvms.directory, name),
      // Without a cache, every update is written.
      'statestore.cache.max.bytes': 0,
      'consumer.session.timeout.ms': 10_000,
    })
  let rounds = 0
  await using feeding = feed(async () => {
    await site.producer.send({
      topic: input,
      messages: words.map((value, i) => ({ value, partition: i % 2 })),
    })
    rounds += 1
  })
  start('streams-a')
  start('streams-b')
  await progress(trial, output)
  await killBrokers(trial, output)
  for (const name of ['streams-a', 'streams-b']) {
    trial.log(`killing ${name}`)
    await jvms.kill(name)
    // The other instance must restore the stores from their changelog, and process all input sent
    // so far.
    const reached = rounds * words.length
    await jvms.until('the takeover', async () => (await readStable(site, output)).length > reached)
    if (name === 'streams-a') start(name)
  }
  await feeding.stop()
  const total = rounds * words.length
  await jvms.until('all output', async () => (await readStable(site, output)).length >= total)
  const updates = await readCommitted(site, output)
  for (const word of words) {
    const counts = updates.filter(({ key }) => key === word).map(({ value }) => Number(value))
    assert.deepEqual(
      counts,
      Array.from({ length: rounds }, (_, i) => i + 1),
      `counts of ${word}`,
    )
  }
  return `${total} records counted exactly once`
}
