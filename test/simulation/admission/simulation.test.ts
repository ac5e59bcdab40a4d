import { expect, test } from 'vitest'
import { type Add, hourMs, programOf, type Step } from './program.ts'
import { compareWays, variantsOf } from './simulation.ts'

// Each seed has a part of the ways. The suite sim:admission runs all of them for every seed.
test.each([
  [8, 'transaction/8,enqueue/1,record/8,later/1,scheduler/8'],
  [15, 'outbox/8,flow/1,invoke/8,headers/1,later-headers/8'],
])('a generated program has the results of add (seed %i) with %s', async (seed, ways) => {
  const { failure, attempts } = await compareWays(programOf(seed, 24), variantsOf(ways))
  expect(failure).toBeUndefined()
  expect(attempts).toBeGreaterThan(0)
})

function add(n: number, options: Add['options'], direct = 0): Add {
  return { op: 'add', jobs: [{ n, handler: 'returns' }], options, direct }
}

const reminder = { jobId: 'r', dedupFor: 0, delay: hourMs }
const debounced = { jobId: 'd', debounce: { wait: hourMs, maxWait: hourMs } }
const key = { key: 'ada' }
/** One id under the keys of two partitions. */
const [here, there] = [
  { jobId: 'r', ...key },
  { jobId: 'r', key: 'rené' },
]
const change = (op: 'cancel' | 'promote' | 'remove' | 'retry'): Step => ({ op, target: 'r' })
const twoDelayed = [add(1, { ...reminder, ...here }), add(2, { ...there, delay: hourMs })]

const window = { dedupFor: hourMs }
const untilFinished = { ...here, dedupFor: 'finished' } as const
const pastWindow: Step = { op: 'pass', hours: 2 }
const [pause, resume] = [{ op: 'pause' }, { op: 'resume' }] as const

const cases: [name: string, way: string, steps: Step[], attempts: number][] = [
  [
    'a job from Q.later keeps its id beyond its window until it has finished',
    'later-headers/1,later-headers/8',
    [pause, add(1, { ...here, ...window }), pastWindow, add(2, { ...there, ...window }), resume],
    2,
  ],
  [
    'a cancelled job from Q.later reserves its id again when it is retried',
    'later-headers/1',
    [
      ...[pause, add(1, { ...here, ...window }), change('cancel'), change('retry'), pastWindow],
      ...[add(2, { ...here, ...window }), resume],
    ],
    1,
  ],
  [
    "a cancelled job with dedupFor: 'finished' reserves its id again when it is retried",
    'add/8',
    [
      pause,
      add(1, untilFinished),
      change('cancel'),
      change('retry'),
      add(2, untilFinished),
      resume,
    ],
    1,
  ],
  [
    'remove deletes one job at a time',
    'add/8',
    [...twoDelayed, change('remove'), change('remove')],
    0,
  ],
  [
    'promote starts one job at a time',
    'add/8',
    [...twoDelayed, change('promote'), change('promote')],
    2,
  ],
  [
    'a finished job does not get its id back',
    'add/8,record/8,later-headers/8',
    [add(1, { ...here, dedupFor: 0 }), add(2, there), change('remove'), change('retry')],
    6,
  ],
  [
    'retry and cancel go by the latest job',
    'add/8',
    [
      add(1, { ...reminder, ...here }),
      add(2, there),
      { op: 'pause' },
      change('retry'),
      change('cancel'),
    ],
    1,
  ],
  [
    'dedupFor: 0 frees the id in another partition',
    'add/8,record/8',
    [add(1, here), add(2, { ...there, dedupFor: 0 }), add(3, here)],
    6,
  ],
  [
    'a reminder that is rescheduled in a transaction runs once',
    'transaction/1',
    [add(1, reminder, 1), add(2, reminder), add(3, reminder, 1), { op: 'pass', hours: 2 }],
    1,
  ],
  [
    'a record of Q.later is no duplicate of a job without a window, and replaces all delayed jobs',
    'later-headers/1',
    [
      add(1, reminder),
      add(2, { jobId: 'r', delay: hourMs }),
      add(3, reminder),
      { op: 'pass', hours: 2 },
    ],
    1,
  ],
  [
    'a record keeps the time of the overdue job that it debounces',
    'record/1',
    [
      { op: 'pause' },
      add(1, debounced),
      { op: 'pass', hours: 9 },
      add(2, debounced),
      { op: 'resume' },
    ],
    1,
  ],
  [
    "a key's jobs run in order although a producer has another partitioner",
    'headers/8',
    [{ op: 'pause' }, add(1, key, 1), add(2, key), add(3, key, 1), { op: 'resume' }],
    3,
  ],
  [
    'a record is delayed and deduplicated by its headers',
    'headers/1',
    [add(1, { delay: hourMs }), add(2, { jobId: 'a' }, 1), add(3, { jobId: 'a' })],
    1,
  ],
]

test.each(cases)('%s', async (_name, way, steps, attempts) => {
  const result = await compareWays({ seed: 1, ordered: true, steps }, variantsOf(way))
  expect(result).toMatchObject({ failure: undefined, attempts })
})
