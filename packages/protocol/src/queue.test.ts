// The headers of a scheduled job are parsed strictly, and errors name the header and its value.

import { expect, test } from 'vitest'
import {
  deadLetterTopicOf,
  jobHeaders,
  parseJobSchedule,
  priorityTopicOf,
  scheduleTopicOf,
  textHeader,
} from './queue.ts'

const parse = (headers: Record<string, string>) =>
  parseJobSchedule(Object.entries(headers).map(([key, value]) => textHeader(key, value)))

test('the topics of a queue derive from its name', () => {
  expect([priorityTopicOf('q', 'normal'), priorityTopicOf('q', 'high')]).toEqual(['q', 'q.high'])
  expect([scheduleTopicOf('q'), deadLetterTopicOf('q')]).toEqual(['q.later', 'dlq.q'])
})

test('every header is optional, and the last of several with the same name wins', () => {
  expect(parse({})).toEqual({ key: null, priority: 'normal' })
  expect(parse({ 'klamm.cron': '* * * * *' })).toMatchObject({
    cron: { pattern: '* * * * *', timeZone: 'UTC', missed: 'once' },
  })
  const twice = [textHeader(jobHeaders.at, 1), textHeader(jobHeaders.at, 2)]
  expect(parseJobSchedule(twice)).toMatchObject({ atMs: 2 })
})

test.each([
  ['klamm.at', ''],
  ['klamm.at', '-1'],
  ['klamm.at', '1.5'],
  ['klamm.at', '1e3'],
  ['klamm.at', '2030-01-01'],
  ['klamm.at', '1790000000000000'],
  ['klamm.dedup', 'true'],
  ['klamm.priority', 'HIGH'],
  ['klamm.missed', 'never'],
])('%s=%j is rejected', (key, value) => {
  const message = parse({ 'klamm.cron': '* * * * *', [key]: value })
  expect(message).toContain(`header ${key} must be`)
  expect(message).toContain(`got "${value}"`)
})

test('a time zone without a cron pattern is rejected', () => {
  expect(parse({ 'klamm.tz': 'UTC' })).toBe('header klamm.tz requires the header klamm.cron')
})
