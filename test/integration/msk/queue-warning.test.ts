// Only a strict server makes its brokers warn of queues.

import { expect, test } from 'vitest'
import { fakeServer } from './fake-server.ts'

const { fake, created, restart } = await fakeServer()

test('the brokers of a strict server warn that Amazon MSK has no job store', async () => {
  const arn = await created({ KafkaVersion: '3.9.x' })
  const warning = () => fake.cluster(arn).spec?.config?.['klamm.queue.warning']
  expect(warning()).toBeUndefined()
  await restart({ strict: true })
  expect(warning()).toContain('job store')
})
