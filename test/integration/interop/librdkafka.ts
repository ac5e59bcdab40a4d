// Runs Python programs on a current librdkafka, because kcat's version lacks KIP-848 and share
// groups.

import { join } from 'node:path'
import { spawn } from '@klamm/base/fixture'
import { kip848 } from './client.ts'
import { groupStory } from './group-story.ts'
import { memberOf } from './mortal.ts'
import { installPythonPackage } from './python.ts'
import type { Site } from './site.ts'

const version = '2.16.2'

/**
 * Installs the Python client in `.cache`. Resolves with the environment variables that Python needs
 * to find it. `extras` is a list such as `[avro]`.
 */
export async function installLibrdkafka(extras = ''): Promise<{ readonly PYTHONPATH: string }> {
  return { PYTHONPATH: await installPythonPackage(`confluent-kafka${extras}==${version}`) }
}

/** Members on librdkafka and on @klamm/client join, leave and crash in one KIP-848 group. */
export async function librdkafkaGroup(site: Site): Promise<void> {
  const env = { ...process.env, ...(await installLibrdkafka()) }
  const program = [join(import.meta.dirname, 'librdkafka_member.py'), site.brokers.join(',')]
  const joinMortal = (groupId: string, topic: string) => {
    const args = [...program, groupId, topic]
    return memberOf(spawn('python3', args, { env, stdio: ['ignore', 'pipe', 'inherit'] }))
  }
  const joinGroup = async (groupId: string, topic: string) => joinMortal(groupId, topic)
  await groupStory(site, { join: joinGroup, joinMortal }, kip848)
}
