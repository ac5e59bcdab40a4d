// Health names the backlog of a subscriber that has stopped.

import { expect } from 'vitest'
import { clusterHealth } from '../../../packages/node/src/metrics/health.ts'
import { scene } from './shop.ts'

const process = { pid: 1, cpuSeconds: 0, residentBytes: 0, eventLoop: undefined }

// An event without a handler stays in the topic, so the queue has no job that would show it.
for (const [first, known] of [
  ['placed', '2 events'],
  ['paid', '1 event'],
]) {
  scene(`health names a stopped subscriber's backlog that begins with ${first}`, async s => {
    const ofBrokers = (): string => {
      const states = s.site.cluster.running.map(broker => {
        const report = { ...broker.report(), process }
        return { brokerId: report.brokerId, report }
      })
      return clusterHealth(states).warnings?.join() ?? ''
    }
    await (await s.deploy({ knows: ['paid'] })).stop()
    expect([await s.health(), ofBrokers()]).toEqual(['', ''])
    await s.publish(`${first} 1`, 'placed 2')
    expect(await s.health()).toContain('no worker is connected, and it has a backlog of 2 events')
    expect(ofBrokers()).toContain(`a backlog of at least ${known}`)
    await (await s.deploy({ knows: ['paid'] })).stop()
    expect([await s.health(), ofBrokers()]).toEqual(['', ''])
  })
}
