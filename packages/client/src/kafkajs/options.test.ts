// The KafkaJS entry point validates `brokers` before it opens a socket. The tests use a mock
// network that connects to nothing.

import type { Network } from '@klamm/base/env'
import { expect, test, vi } from 'vitest'
import { logLevel } from './constants.ts'
import { Kafka } from './kafka.ts'

test.each<unknown>([['9093'], [9093], 9093, () => ['9093:9093']].map(brokers => [brokers]))(
  'brokers %j without a host are rejected without a connection attempt',
  async brokers => {
    const connect = vi.fn(() => Promise.reject(new Error('no network')))
    const kafka = new Kafka({
      brokers: brokers as string[],
      env: { network: { connect } as unknown as Network },
      retry: { retries: 0 },
      logLevel: logLevel.NOTHING,
    })
    for (const client of [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: 'g' })]) {
      await expect(client.connect()).rejects.toThrow('127.0.0.1:9093')
    }
    expect(connect).not.toHaveBeenCalled()
  },
)
