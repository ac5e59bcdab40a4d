// The ticks of cron patterns, in particular when daylight saving time starts and ends.

import { expect, test } from 'vitest'
import { ticksOf } from './cron.ts'

function ticks(pattern: string, timeZone: string, after: string, count: number): string[] | string {
  const tickAfter = ticksOf({ pattern, timeZone, missed: 'once' })
  if (typeof tickAfter === 'string') return tickAfter
  const format = Intl.DateTimeFormat('sv', {
    timeZone: 'UTC',
    dateStyle: 'short',
    timeStyle: 'medium',
  })
  const found: string[] = []
  for (let ms = tickAfter(Date.parse(after)); ms && found.length < count; ms = tickAfter(ms)) {
    found.push(format.format(ms).slice(5))
  }
  return found
}

test.each([
  ['Europe/Berlin', '30 2', '2027-03-27T12:00Z', ['03-28 01:00:00', '03-29 00:30:00']],
  ['America/New_York', '30 2', '2027-03-13T12:00Z', ['03-14 07:00:00', '03-15 06:30:00']],
  ['America/Santiago', '0 0', '2027-09-04T12:00Z', ['09-05 04:00:00', '09-06 03:00:00']],
  ['Australia/Lord_Howe', '15 2', '2027-10-02T00:00Z', ['10-02 15:30:00', '10-03 15:15:00']],
  ['America/Nuuk', '30 23', '2027-03-27T12:00Z', ['03-28 01:00:00', '03-29 00:30:00']],
])('a local time that %s skips runs when the gap ends', (zone, time, after, expected) => {
  expect(ticks(`${time} * * *`, zone, after, 2)).toEqual(expected)
})

test('a local time that occurs twice runs once, from whichever moment it is computed', () => {
  const daily = (after: string) => ticks('30 2 * * *', 'Europe/Berlin', after, 2)
  expect(daily('2027-10-30T12:00Z')).toEqual(['10-31 00:30:00', '11-01 01:30:00'])
  for (const time of ['00:30', '00:45', '01:00', '01:10', '01:30']) {
    expect(daily(`2027-10-31T${time}Z`)).toEqual(['11-01 01:30:00', '11-02 01:30:00'])
  }
})

test('a pattern that matches every hour keeps its interval across both DST changes', () => {
  const times = ['00:30:00', '01:00:00', '01:30:00', '02:00:00']
  for (const day of ['03-28', '10-31']) {
    const found = ticks('*/30 * * * *', 'Europe/Berlin', `2027-${day}T00:00Z`, 4)
    expect(found).toEqual(times.map(time => `${day} ${time}`))
  }
})

const zones = [
  'Europe/Berlin',
  'America/Santiago',
  'America/Havana',
  'America/Nuuk',
  'Australia/Lord_Howe',
  'Antarctica/Troll',
]

test.each(zones)('each time of day runs once on every day of a year in %s', zone => {
  // Every pattern runs twice a day, and the changes of these zones affect each hour of the night.
  for (const time of ['45 1,13', '15 2,14', '30 2/12', '0 0-12/12', '30 11,23']) {
    const found = ticks(`${time} * * *`, zone, '2027-01-01T00:00:01Z', 731)
    const [first, last] = [found[0], found[730]]
    expect(last, time).toBe(first)
  }
})

test('a pattern with a list of hours runs once in the nights of both DST changes', () => {
  const twice = (after: string) => ticks('30 2,14 * * *', 'Europe/Berlin', after, 2)
  expect(twice('2027-10-30T20:00Z')).toEqual(['10-31 00:30:00', '10-31 13:30:00'])
  expect(twice('2027-03-27T20:00Z')).toEqual(['03-28 01:00:00', '03-28 12:30:00'])
})

test.each([
  ['0/5 * * * *', '*/5 * * * *'],
  ['/20 * * * *', '*/20 * * * *'],
  ['5/20 * * * *', '5,25,45 * * * *'],
  ['0 0/2 * * *', '0 */2 * * *'],
  ['0 0-23 * * *', '@hourly'],
  ['0 0 12 1/10 * ?', '0 12 1,11,21,31 * *'],
])('%s means %s', (pattern, same) => {
  const of = (each: string) => ticks(each, 'Europe/Berlin', '2027-10-30T23:00Z', 30)
  expect(of(pattern)).toHaveLength(30)
  expect(of(pattern)).toEqual(of(same))
})

test('a tick is a whole second, and strictly later than the given time', () => {
  expect(ticks('* * * * * *', 'UTC', '2027-01-01T00:00:00.999Z', 1)).toEqual(['01-01 00:00:01'])
  expect(ticks('* * * * * *', 'UTC', '2027-01-01T00:00:01.000Z', 1)).toEqual(['01-01 00:00:02'])
})

test('a pattern may have no further tick', () => {
  expect(ticks('0 0 30 2 *', 'UTC', '2027-01-01T00:00Z', 1)).toEqual([])
  expect(ticks('0 0 1 1 *', 'UTC', '9999-12-31T00:00Z', 1)).toEqual([])
})

test.each([
  '',
  '* *',
  '61 * * * *',
  '2030-01-01T00:00:00',
  '@reboot',
  `${'1,'.repeat(200)}1 * * * *`,
])('the pattern %j is rejected', pattern =>
  expect(ticks(pattern, 'UTC', '', 1)).toContain('klamm.cron must be a cron pattern'),
)

test.each(['', 'Europe/Atlantis', '+01:00'])('the time zone %j is rejected', zone => {
  expect(ticks('@daily', zone, '', 1)).toContain('klamm.tz must be an IANA time zone')
})
