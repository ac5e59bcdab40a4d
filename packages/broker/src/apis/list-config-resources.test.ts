import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { alterConfigs } from './alter-configs.ts'
import { listConfigResources } from './list-config-resources.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

const [topicType, brokerType, groupType] = [2, 4, 32]

for (const apiVersion of versionsOf(alterConfigs)) {
  test(`version ${apiVersion} of AlterConfigs resets omitted configs to their defaults`, async () => {
    const cluster = clusterOf()
    cluster.createPartition('a', [1], [['retention.ms', '5']])
    const services = servicesOf(cluster)
    const alter = async (resourceType: number, configs: { name: string; value: string }[]) => {
      const resources = [{ resourceType, resourceName: 'a', configs }]
      const answer = await ask(alterConfigs, services, { apiVersion }, { resources })
      return answer.responses[0]?.errorCode
    }
    expect(await alter(topicType, [{ name: 'cleanup.policy', value: 'compact' }])).toBe(0)
    expect([...cluster.image.configs.of('topic', 'a')]).toEqual([['cleanup.policy', 'compact']])
    expect(await alter(topicType, [{ name: 'cleanup.policy', value: 'none' }])).not.toBe(0)
    expect(await alter(99, [])).toBe(errorCodes.INVALID_REQUEST)
  })
}

test('lists all topics and brokers, but only groups that have a config set', async () => {
  const cluster = clusterOf()
  cluster.createPartition('a', [1])
  const services = servicesOf(cluster)
  const list = async (apiVersion: number, resourceTypes: number[]) => {
    const answer = await ask(listConfigResources, services, { apiVersion }, { resourceTypes })
    expect(answer.errorCode).toBe(errorCodes.NONE)
    return answer.configResources.map(({ resourceName }) => resourceName)
  }
  expect(await list(1, [])).toEqual(['a', '1', '2', '3'])
  expect(await list(1, [brokerType])).toEqual(['1', '2', '3'])
  expect(await list(1, [groupType])).toEqual([])
  const changes = [
    { name: 'consumer.session.timeout.ms', operation: 'set', value: '50000' },
  ] as const
  cluster.commit(
    cluster.controller.incrementalAlterConfigs([{ type: 'group', name: 'g', changes }], false),
  )
  expect(await list(1, [groupType])).toEqual(['g'])
  // Version 0 lists only client metrics subscriptions, and there are none.
  expect(await list(0, [])).toEqual([])
})
