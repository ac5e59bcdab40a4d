// A job store gets its control topic only for an older client. The upgrade test has the released
// clients themselves.

import { zeroUuid } from '@klamm/base'
import { topicsOf } from '@klamm/client/internal'
import { errorCodes, Metadata } from '@klamm/protocol'
import { expect, onTestFinished, test } from 'vitest'
import { apiVersionsBody } from '../../../packages/client/src/network/channel.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

/** Applies to the connections that are opened from now on. */
function stateRelease(clientSoftwareVersion: string): void {
  const today = { ...apiVersionsBody }
  onTestFinished(() => void Object.assign(apiVersionsBody, today))
  Object.assign(apiVersionsBody, { clientSoftwareVersion })
}

test("only an older client's request for all topics of a store creates its control topic", async () => {
  await using cluster = await testCluster({ zones: 1 })
  const kafka = cluster.client()
  const admin = kafka.admin()
  await using core = kafka.core()
  await kafka.queue('mail')
  await kafka.queue('mail', { deadLetterRetention: 20 * 86_400_000 })
  await kafka.queue('old', { legacy: true })
  await admin.createTopics({ topics: [{ topic: 'plain' }, { topic: 'plain.job-events' }] })
  await klamm('queue', 'describe', 'mail', '-b', `${cluster.bootstrapServers}`)
  const controls = async () =>
    (await admin.listTopics()).filter(each => each.endsWith('-control')).sort()
  await core.metadata.topics(Object.values(topicsOf('mail')))
  stateRelease('0.3.0')
  await using older = cluster.client().core()
  await older.metadata.topics(Object.values(topicsOf('plain')))
  expect(await controls()).toEqual(['old.job-control'])

  await older.metadata.topics(Object.values(topicsOf('mail')))
  await expect.poll(controls).toEqual(['mail.job-control', 'old.job-control'])
  const retention = async () => {
    const resources = [{ type: 'topic', name: 'mail.job-control' } as const]
    const [found] = await admin.describeConfigs({ resources })
    return Number(found?.configs.get('retention.ms')?.value) / 86_400_000
  }
  expect(await retention()).toBe(40)
  await kafka.queue('mail', { deadLetterRetention: 25 * 86_400_000 })
  await expect.poll(retention).toBe(50)
})

test('an older client is told that the control topic is unknown if there is no room for it', async () => {
  stateRelease('0.3.0')
  await using cluster = await testCluster({ zones: 1 })
  const kafka = cluster.client()
  await using core = kafka.core()
  await kafka.queue('mail')
  await klamm(
    'config',
    'set',
    'broker',
    '',
    'max.partitions=1',
    '-b',
    `${cluster.bootstrapServers}`,
  )
  const body = {
    topics: Object.values(topicsOf('mail')).map(name => ({ name, topicId: zeroUuid })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  const error = async () => {
    const { topics } = await core.brokers.request('any', Metadata, body, { timeoutMs: 30_000 })
    return topics.find(({ name }) => name === 'mail.job-control')?.errorCode
  }
  await expect.poll(error).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
})
