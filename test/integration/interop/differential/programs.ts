// Programs on real clients: KafkaJS, librdkafka and Kafka's Java client.

import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { AlterShareGroupOffsets } from '@klamm/protocol'
import { Kafka, logLevel } from 'kafkajs'
import { fetchJars, javaFlags } from '../applications/jvm.ts'
import { installLibrdkafka } from '../librdkafka.ts'
import { joinShareGroup, newGroup } from './groups.ts'
import type { Probe, Scenarios, Topic } from './probe.ts'

/** `libs` is a directory with the jars of Kafka's client; by default, Maven downloads them. */
export function programScenarios(libs: string | undefined): Scenarios {
  return {
    'KafkaJS program': kafkaJs,
    'librdkafka program': librdkafka,
    'Java program': async probe => java(probe, libs ?? (await fetchJars())),
  }
}

async function kafkaJs(probe: Probe): Promise<void> {
  const kafka = new Kafka({ brokers: [...probe.site.brokers], logLevel: logLevel.NOTHING })
  const outcome = (work: Promise<unknown>) =>
    work.then(JSON.stringify, (error: { type?: string }) => error.type ?? error)
  const group = await newGroup(probe, await probe.topic())
  await joinShareGroup(group)
  const admin = kafka.admin()
  await admin.connect()
  probe.note('offsets of a share group', await outcome(admin.fetchOffsets(group)))
  await admin.disconnect()
  // This is how NestJS's Kafka transport starts.
  const topics = [probe.site.newName(), probe.site.newName()]
  for (const start of ['first', 'second']) {
    const consumer = kafka.consumer({ groupId: probe.site.newName() })
    await consumer.connect()
    const subscribed = consumer.subscribe({ topics }).then(() => 'subscribed')
    probe.note(`${start} subscription to missing topics`, await outcome(subscribed))
    await consumer.disconnect()
    for (const topic of topics) await probe.whenKnown(topic)
  }
}

async function librdkafka(probe: Probe): Promise<void> {
  const env = { ...process.env, ...(await installLibrdkafka()) }
  const topic = await probe.topic({ numPartitions: 6, replicationFactor: 1 })
  const args = [probe.site.brokers.join(), topic.name, await shareGroupAtStart(probe, topic)]
  await noteLines(probe, 'python3', [join(import.meta.dirname, 'program.py'), ...args], env)
}

async function java(probe: Probe, libs: string): Promise<void> {
  const topic = await probe.filledTopic()
  const args = [probe.site.brokers.join(), topic.name, probe.site.newName()]
  for (let i = 0; i < 2; i++) args.push(await shareGroupAtStart(probe, topic))
  const source = join(import.meta.dirname, 'Program.java')
  await noteLines(probe, 'java', [...javaFlags, '-cp', join(libs, '*'), source, ...args])
}

async function shareGroupAtStart(probe: Probe, topic: Topic): Promise<string> {
  const { groupId, coordinator } = await newGroup(probe, topic)
  const topics = [{ topicName: topic.name, partitions: [{ startOffset: 0 }] }]
  await coordinator.ask(AlterShareGroupOffsets, 0, { groupId, topics })
  return groupId
}

/** Runs a program that prints lines of the form `label: answer`. */
async function noteLines(probe: Probe, command: string, args: string[], env = process.env) {
  const { stdout } = await execute(command, args, { env, timeout: 300_000 })
  for (const [, label = '', answer] of stdout.matchAll(/^(.+?): (.*)$/gm)) probe.note(label, answer)
}
