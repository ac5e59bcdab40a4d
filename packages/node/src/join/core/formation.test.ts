// When an instance with an empty data directory joins, founds or waits.

import { expect, test } from 'vitest'
import { doubtOf, type NewcomerFacts, nextStep, rankOf, type Sighting } from './formation.ts'

const empty = (token: string, rank = 2): NewcomerFacts => {
  return { kind: 'newcomer', token, state: 'empty', rank }
}
const member = (clusterId: string, generation = 0, hasController = true): Sighting['answer'] => {
  return {
    kind: 'member',
    clusterId,
    generation,
    ...(hasController && { controller: { brokerId: 1 } }),
  }
}
const refused = { kind: 'absent', problem: 'connection refused' } as const
const silent = { kind: 'silent', problem: 'timed out' } as const

/** The first three answers are from the founders' addresses. */
function seen(...answers: Sighting['answer'][]): Sighting[] {
  return answers.map((answer, i) => ({
    address: `host-${i}`,
    source: i < 3 ? 'founders' : 'listed',
    answer,
  }))
}

const three = [empty('a'), empty('b'), empty('c')]

test('of three empty instances, exactly one founds', () => {
  expect(three.map(own => nextStep(own, 3, seen(...three)).kind)).toEqual(['found', 'wait', 'wait'])
})

test('an instance counts once, however many addresses it has', () => {
  expect(nextStep(empty('a'), 3, seen(empty('a'), empty('b'), empty('b')))).toEqual({
    kind: 'wait',
    reason: '2 of the 3 instances of a new cluster are running',
  })
})

test.each([
  ['a silent address', seen(...three, silent), 'host-3 (timed out)'],
  ['a stopped founder', seen(empty('a'), refused, empty('b'), empty('c')), 'host-1 (connection'],
  [
    'a caller that is gone',
    [...seen(...three), { address: 'x', source: 'caller', answer: refused } as const],
    'x (connection',
  ],
  ['one that founds', seen(...three, { ...empty('d'), state: 'founding' }), 'another instance'],
  ['one that joins', seen(...three, { ...empty('d'), state: 'joining' }), 'another instance'],
  ['a cluster without a majority', seen(...three, member('x', 0, false)), 'klamm recover'],
  ['two clusters', seen(member('x'), member('y')), 'x at host-0, y at host-1'],
])('waits for %s', (_name, sightings, reason) => {
  expect(nextStep(empty('a'), 3, sightings)).toEqual({
    kind: 'wait',
    reason: expect.stringContaining(reason),
  })
})

test('a recovery is advised only from a member that has records', () => {
  const standby = { ...member('x', 0, false), lacksRecords: true }
  const reasonFor = (...members: Sighting['answer'][]) =>
    Object(nextStep(empty('a'), 3, seen(...three, ...members))).reason
  expect(reasonFor(standby)).toContain('stop the instances at host-3')
  expect(reasonFor(standby)).not.toContain('klamm recover')
  expect(reasonFor(standby, member('x', 0, false))).toContain('klamm recover -b host-4')
  const sightings = seen(...three, standby)
  const twice = nextStep(empty('a'), 3, [...sightings, ...sightings.slice(-1)])
  expect(Object(twice).reason).toContain('stop the instances at host-3 and')
})

test('with a permission, later entries of a list need not be running', () => {
  expect(nextStep(empty('a'), 3, seen(...three, refused, refused)).kind).toBe('found')
})

test('without expect, an instance never founds, and is no obstacle to one that does', () => {
  const sightings = seen(empty('a', 0), empty('b'), empty('c'))
  expect(nextStep(empty('a', 0), undefined, sightings).kind).toBe('wait')
  expect(nextStep(empty('b'), 3, sightings).kind).toBe('found')
})

test('an instance that join names first outranks the others', () => {
  const sightings = seen(empty('b'), empty('c'), empty('d'), empty('a'))
  expect(['a', 'b'].map(token => rankOf(token, 3, sightings))).toEqual([1, 2])
})

test('joins the newest generation, however many others are empty or silent', () => {
  const sightings = seen(...three, silent, member('x', 0), member('x', 1))
  expect(nextStep(empty('a'), 3, sightings)).toEqual({ kind: 'join', via: [sightings[5]] })
})

test.each([
  ['a list of three', 3, false, seen(...three), undefined],
  ['no join', 0, false, [], undefined],
  ['one name', 1, true, seen(...three), 'does not list each'],
  ['a name for each zone', 2, false, seen(...three), 'does not list each'],
  ['three names, one of two instances', 3, false, seen(...three, empty('d')), 'does not list each'],
  ['fewer entries than expect', 2, false, seen(empty('a'), empty('b')), 'does not list each'],
  ['an instance twice', 3, false, seen(empty('a'), empty('a'), empty('b')), 'does not list each'],
  ['an entry that is down', 4, false, seen(...three, refused), 'no answer from host-3'],
])('what %s proves', (_name, entries, isPool, sightings, doubt) => {
  const found = doubtOf({ entries, isPool }, 3, sightings)
  expect(found).toEqual(doubt && expect.stringContaining(doubt))
})
