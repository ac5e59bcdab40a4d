// How many frames the brokers of a service with twenty queues receive: on their listeners, and in
// all, with responses and pushes. `npm run bench -- messages` lists them by kind.

import { expect, test } from 'vitest'
import { serviceCosts } from './service.ts'

test('a job costs at most 8 frames on the listeners at 30 jobs a second', async () => {
  const { requests, responses } = await serviceCosts({ jobsPerSecond: 30, seconds: 15 })
  const jobs = 30 * 15
  expect(requests.get('AlterJobs')).toBe(jobs)
  expect(requests.total / jobs, [...requests].join(' ')).toBeLessThanOrEqual(8)
  expect((requests.total + responses.total) / jobs).toBeLessThanOrEqual(11.5)
})

test('a second costs at most 60 frames on the listeners at one job a second', async () => {
  // As long as the longest poll.
  const seconds = 30
  const { requests, responses } = await serviceCosts({ jobsPerSecond: 1, seconds })
  expect(requests.get('AlterJobs')).toBe(seconds)
  expect(requests.total / seconds, [...requests].join(' ')).toBeLessThanOrEqual(60)
  expect((requests.total + responses.total) / seconds).toBeLessThanOrEqual(75)
})
