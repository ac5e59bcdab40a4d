// Checks that each rule reports its own violations, and does not report similar but valid
// histories.

import { expect, test } from 'vitest'
import { HistoryChecker } from './checker.ts'
import type { HistoryEvent } from './event.ts'
import { type RuleName, rules } from './rules.ts'
import {
  acked,
  assign,
  begin,
  compact,
  complete,
  copied,
  ended,
  other,
  partition,
  read,
  send,
  stored,
  told,
  transaction,
} from './testing.ts'

interface Examples {
  readonly broken: Readonly<Record<string, readonly HistoryEvent[]>>
  readonly kept: Readonly<Record<string, readonly HistoryEvent[]>>
}

const commits = (process: string, op: number, offset: number): HistoryEvent[] => [
  begin(process, op, { commits: [[partition, offset]] }),
  told(process, op),
]
const own = (process: string, generation: number): HistoryEvent => {
  return { event: 'own', process, atMs: 0, group: 'g', generation, partitions: [partition] }
}

const examples: Readonly<Record<RuleName, Examples>> = {
  phantom: {
    broken: { 'a value that no producer sent': [read('r', 0, 7)] },
    kept: {
      'a value before it is acknowledged': [send('a', 0, 0), read('r', 0, 0), acked('a', 0, 0)],
      'an indeterminate send': [send('a', 0, 0), ended('info', 'a', 0), read('r', 0, 0)],
      'a value of a process that crashed': [
        send('a', 0, 0),
        { event: 'end', process: 'a', atMs: 0 },
        read('r', 0, 0),
      ],
    },
  },
  'aborted-read': {
    broken: {
      'a value of an aborted transaction': [...transaction(ended('fail', 'a', 0)), read('r', 0, 0)],
      'read afterwards': [send('a', 0, 0), ended('fail', 'a', 0), read('r', 0, 0)],
      'read before': [send('a', 0, 0), read('r', 0, 0), ended('fail', 'a', 0)],
    },
    kept: { 'never read': [send('a', 0, 0), ended('fail', 'a', 0), complete('r')] },
  },
  altered: {
    broken: {
      'a record with another key': [
        ...stored(1),
        {
          event: 'poll',
          process: 'r',
          atMs: 0,
          polled: [[partition, 0, 0, 1]],
          altered: [[partition, 0]],
        },
      ],
    },
    kept: { 'the same record twice': [...stored(1), read('r', 0, 0), read('s', 0, 0)] },
  },
  'inconsistent-offsets': {
    broken: {
      'two readers disagree': [send('a', 0, 0), send('a', 1, 1), read('r', 0, 0), read('s', 0, 1)],
    },
    kept: { 'two readers agree': [...stored(3), read('r', 0, 0, 3), read('s', 0, 0, 3)] },
  },
  duplicate: {
    broken: { 'a value stored twice': [...stored(2), read('r', 0, 0, 2), read('r', 2, 0)] },
    kept: { 'read again after an assignment': [read2(), assign('r'), read('r', 0, 0, 2)].flat() },
  },
  misplaced: {
    broken: {
      'read afterwards': [send('a', 0, 0), acked('a', 0, 5), read('r', 0, 0)],
      'read before': [send('a', 0, 0), read('r', 0, 0), acked('a', 0, 5)],
    },
    kept: {
      'an acknowledgement without an offset': [send('a', 0, 0), acked('a', 0, -1), read('r', 0, 0)],
    },
  },
  'lost-write': {
    broken: {
      'a consumer reads past the missing value': [
        ...stored(1),
        send('b', 0, 1),
        acked('b', 0, 1),
        read('r', 1, 1),
      ],
      'a gap within one send': [...stored(3), read('r', 0, 0), read('r', 2, 2), complete('r')],
    },
    kept: {
      'not yet read': [...stored(2), read('r', 0, 0)],
      'never acknowledged': [
        ...stored(1),
        send('b', 0, 1),
        ended('info', 'b', 0),
        send('b', 1, 2),
        acked('b', 1, 1),
        read('r', 0, 0),
        read('r', 1, 2),
        complete('r'),
      ],
    },
  },
  unseen: {
    broken: {
      'the tail of the log is missing': [...stored(2), read('r', 0, 0), complete('r')],
      'the whole log is missing': [...stored(1), complete('r')],
    },
    kept: {
      'a value sent after the final read': [
        ...stored(1),
        read('r', 0, 0),
        complete('r'),
        send('a', 1, 1),
        acked('a', 1, 1),
      ],
    },
  },
  'torn-transaction': {
    broken: {
      'one partition lacks data': [...transaction(told('a', 0)), read('r', 0, 0, 2), ...other()],
      'an unknown outcome': [...transaction(ended('info', 'a', 0)), complete('r'), ...other(0)],
    },
    kept: {
      'fully read': [...transaction(told('a', 0)), read('r', 0, 0, 2), complete('r'), ...other(0)],
      'a partition that is not read to its end': [...transaction(told('a', 0)), ...other(0)],
    },
  },
  'lost-transaction': {
    broken: { committed: [...transaction(told('a', 0)), complete('r'), ...other()] },
    kept: {
      aborted: [...transaction(ended('fail', 'a', 0)), complete('r'), ...other()],
      'an unknown outcome': [...transaction(ended('info', 'a', 0)), complete('r'), ...other()],
    },
  },
  'inexact-copy': {
    broken: {
      'a record is missing': copied(0),
      reordered: copied(1, 0),
      'an extra record': copied(0, 1, 2),
    },
    kept: { exact: copied(0, 1) },
  },
  'compaction-lost-latest': {
    broken: {
      'a key is missing': [compact(2), ...stored(3), read('r', 2, 2), complete('r')],
      'only an earlier value of the key remains': [
        compact(1),
        ...stored(2),
        read('r', 0, 0),
        complete('r'),
      ],
      'the latest value was acknowledged without an offset': [
        compact(1),
        ...stored(1),
        send('a', 1, 1),
        acked('a', 1),
        read('r', 0, 0),
        complete('r'),
      ],
      'the value was read only before the final consumer restarted': [
        compact(1),
        ...stored(1),
        read('r', 0, 0),
        assign('r'),
        complete('r'),
      ],
    },
    kept: {
      'a later value of the key remains': [
        compact(2),
        ...stored(3),
        read('r', 1, 1, 2),
        complete('r'),
      ],
      'another consumer read a value before it was compacted away': [
        compact(2),
        ...stored(3),
        read('s', 0, 0, 3),
        read('r', 1, 1, 2),
        complete('r'),
      ],
      'the send of the later value has an unknown outcome': [
        compact(1),
        ...stored(1),
        send('a', 1, 1),
        ended('info', 'a', 1),
        read('r', 1, 1),
        complete('r'),
      ],
      'a value sent after the final read': [
        compact(1),
        ...stored(1),
        read('r', 0, 0),
        complete('r'),
        send('a', 1, 1),
        acked('a', 1, 1),
      ],
    },
  },
  'send-order': {
    broken: {
      'two concurrent sends are reordered': [
        send('a', 0, 0),
        send('a', 1, 1),
        acked('a', 0),
        acked('a', 1),
        read('r', 0, 1),
        read('r', 1, 0),
      ],
      'the records of one send are reordered': [
        send('a', 0, 0, 2),
        acked('a', 0),
        read('r', 0, 1),
        read('r', 1, 0),
      ],
    },
    kept: {
      'sends of two processes are reordered': [
        send('a', 0, 0),
        send('b', 0, 1),
        acked('a', 0),
        acked('b', 0),
        read('r', 0, 1),
        read('r', 1, 0),
      ],
    },
  },
  'realtime-order': {
    broken: {
      'a value precedes one that was already acknowledged': [
        send('a', 0, 0),
        acked('a', 0, 5),
        send('b', 0, 1),
        acked('b', 0, 3),
      ],
      'an unacknowledged value precedes one that was already acknowledged': [
        send('a', 0, 0),
        acked('a', 0, 1),
        send('b', 0, 1),
        ended('info', 'b', 0),
        read('r', 0, 1),
      ],
    },
    kept: {
      'concurrent sends': [send('b', 0, 1), send('a', 0, 0), acked('a', 0, 5), acked('b', 0, 3)],
    },
  },
  'poll-skip': {
    broken: {
      'between two polls': [...stored(3), read('s', 0, 0, 3), read('r', 0, 0), read('r', 2, 2)],
      'at the start of the log': [...stored(2), read('s', 0, 0, 2), read('r', 1, 1)],
      'a value that compaction must retain': [
        compact(2),
        ...stored(3),
        read('s', 0, 0, 3),
        read('r', 2, 2),
        complete('s'),
      ],
    },
    kept: {
      'the skipped offsets hold no record': [
        ...stored(1),
        send('a', 1, 1),
        acked('a', 1, 4),
        read('r', 0, 0),
        read('r', 4, 1),
      ],
      'a newly assigned member starts at the committed offset': [
        ...stored(3),
        assign('s', 'g'),
        read('s', 0, 0, 2),
        ...commits('s', 0, 2),
        assign('r', 'g'),
        read('r', 2, 2),
      ],
    },
  },
  'poll-backwards': {
    broken: { 'a consumer reads an offset again': [...read2(), read('r', 1, 1)] },
    kept: {
      'a member gets a new assignment': [...read2(), assign('r', 'g'), read('r', 0, 0)],
      'a member whose client is known to redeliver records': [
        ...stored(2),
        {
          event: 'assign',
          process: 'r',
          atMs: 0,
          partitions: [partition],
          group: 'g',
          isLoose: true,
        },
        read('r', 0, 0, 2),
        read('r', 0, 0, 2),
      ],
    },
  },
  'end-regress': {
    broken: {
      'one client requests the end offset twice': [
        begin('r', 8, { asksEnds: true }),
        told('r', 8, 3),
        begin('r', 9, { asksEnds: true }),
        told('r', 9, 2),
      ],
    },
    kept: {
      'another client has received a higher end offset': [
        begin('r', 8, { asksEnds: true }),
        told('r', 8, 3),
        begin('s', 9, { asksEnds: true }),
        told('s', 9, 2),
      ],
      'two concurrent requests': [
        begin('r', 8, { asksEnds: true }),
        begin('r', 9, { asksEnds: true }),
        told('r', 9, 3),
        told('r', 8, 2),
      ],
    },
  },
  'commit-regress': {
    broken: {
      'a new member starts below the committed offset': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        ...commits('r', 1, 2),
        assign('s', 'g'),
        read('s', 1, 1),
      ],
      'a late commit of a member that lost its partition takes effect': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        begin('r', 1, { commits: [[partition, 1]] }),
        { event: 'end', process: 'r', atMs: 0 },
        assign('s', 'g'),
        ...commits('s', 2, 2),
        begin('x', 3, { asksGroup: 'g' }),
        told('x', 3, 1),
      ],
      'the coordinator returns an older committed offset': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        ...commits('r', 1, 1),
        ...commits('r', 2, 2),
        begin('r', 3, { asksGroup: 'g' }),
        told('r', 3, 1),
      ],
    },
    kept: {
      'a lower commit that begins while the query is in flight': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        ...commits('r', 1, 2),
        begin('x', 2, { asksGroup: 'g' }),
        begin('r', 3, { commits: [[partition, 1]] }),
        told('x', 2, 1),
      ],
      'a commit with an unknown outcome may be applied last': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        begin('r', 1, { commits: [[partition, 1]] }),
        ended('info', 'r', 1),
        ...commits('r', 2, 2),
        begin('r', 3, { asksGroup: 'g' }),
        told('r', 3, 1),
      ],
      'a commit that is still in flight may be applied last': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        begin('r', 1, { commits: [[partition, 1]] }),
        assign('s', 'g'),
        ...commits('s', 2, 2),
        begin('x', 3, { asksGroup: 'g' }),
        told('x', 3, 1),
      ],
      'a commit with an unknown outcome may have been retried after a rebalance': [
        ...stored(2),
        {
          event: 'assign',
          process: 'r',
          atMs: 0,
          partitions: [partition],
          group: 'g',
          commitsAgain: true,
        },
        read('r', 0, 0, 2),
        begin('r', 1, { commits: [[partition, 1]] }),
        assign('s', 'g'),
        ended('info', 'r', 1),
        ...commits('s', 2, 2),
        begin('x', 3, { asksGroup: 'g' }),
        told('x', 3, 1),
      ],
      'a commit made after the OffsetFetch request was sent': [
        ...stored(2),
        assign('r', 'g'),
        read('r', 0, 0, 2),
        begin('r', 3, { asksGroup: 'g' }),
        ...commits('r', 2, 2),
        told('r', 3, 0),
      ],
    },
  },
  'commit-too-far': {
    broken: {
      'a member commits past records that it has not read': [
        ...stored(2),
        read('x', 0, 0, 2),
        assign('r', 'g'),
        read('r', 0, 0),
        ...commits('r', 1, 2),
      ],
      'a member skips a record that no member has read': [
        ...stored(2),
        read('x', 0, 0, 2),
        assign('r', 'g'),
        read('r', 1, 1),
      ],
    },
    kept: {
      'another member has read the record': [
        ...stored(2),
        assign('s', 'g'),
        read('s', 0, 0),
        ...commits('s', 1, 1),
        assign('r', 'g'),
        read('r', 1, 1),
        ...commits('r', 1, 2),
      ],
      'an empty offset': [...stored(1), assign('r', 'g'), read('r', 0, 0), ...commits('r', 1, 2)],
      'the record was compacted away': [
        compact(2),
        ...stored(3),
        read('x', 0, 0, 3),
        assign('r', 'g'),
        read('r', 1, 1, 2),
        ...commits('r', 1, 3),
        complete('x'),
      ],
    },
  },
  'double-owner': {
    broken: { 'in one generation': [own('r', 3), own('s', 3)] },
    kept: { 'in successive generations': [own('r', 3), own('s', 4), own('r', 3)] },
  },
}

function read2(): HistoryEvent[] {
  return [...stored(2), assign('r'), read('r', 0, 0, 2)]
}

function broken(history: readonly HistoryEvent[]): string[] {
  const checker = new HistoryChecker()
  for (const event of history) checker.add(event)
  return [...checker.end().counts.keys()]
}

const cases = (kind: keyof Examples) =>
  Object.entries(examples).flatMap(([rule, of]) =>
    Object.entries(of[kind]).map(([name, history]) => ({ rule, name, history })),
  )

test.each(cases('broken'))('reports $rule: $name', ({ rule, history }) => {
  expect(broken(history)).toEqual([rule])
})

test.each(cases('kept'))('does not report $rule: $name', ({ history }) => {
  expect(broken(history)).toEqual([])
})

test('reports a value that is read before it is sent as a phantom', () => {
  expect(broken([read('r', 0, 0), ...stored(1)])).toContain('phantom')
})

test('every rule has test cases', () => {
  expect(Object.keys(examples)).toEqual(Object.keys(rules))
})
