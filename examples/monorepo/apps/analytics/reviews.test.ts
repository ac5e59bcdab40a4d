// One event reaches the subscriptions of two services.

import { mail, reviews } from '@shop/jobs'
import { useTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { startWorkers } from '../worker/handlers.ts'
import { startRatings } from './ratings.ts'

const cluster = useTestCluster({ beforeAll, afterAll, afterEach })

test('a review is rated, and its author gets a mail', async () => {
  const lines: string[] = []
  await startRatings(line => lines.push(line))
  await startWorkers()

  await reviews.publish('posted', { product: 'kettle', email: 'ada@example.com', stars: 5 })
  await cluster.waitForIdle(reviews)

  expect(lines).toEqual(['kettle got 5 stars'])
  expect((await mail.getJobs()).jobs).toMatchObject([{ name: 'thanks' }])
})
