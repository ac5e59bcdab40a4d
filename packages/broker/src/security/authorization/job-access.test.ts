// The table of permissions in docs/reference/job-store.md, for every combination of the ACLs.

import type { BullmqCommands } from '@klamm/protocol/bullmq'
import type { JobOperation, JobQuery } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import type { Access } from './access.ts'
import { mayAlter, mayAwait, mayQuery, mayWork } from './job-access.ts'

const acls = {
  write: 'write topic q',
  writeLater: 'write topic q.later',
  writeOther: 'write topic r',
  read: 'read topic q',
  readGroup: 'read group g',
  readEvents: 'read topic q.job-events',
  describe: 'describe topic q',
  cluster: 'clusterAction cluster kafka-cluster',
}
type Granted = Record<keyof typeof acls, boolean>
type Check = (access: Access) => boolean

const altering = (...ops: JobOperation['op'][]): Check[] =>
  ops.map(op => access => mayAlter(access, 'q', 'g', { op, nodes: [{ topic: 'r' }] } as never))
const asking = (...queries: (Pick<JobQuery, 'op'> & { parts?: string[] })[]): Check[] =>
  queries.map(query => access => mayQuery(access, 'q', query as JobQuery))
const commanding = (names: (keyof BullmqCommands)[], given: object = {}): Check[] =>
  names.map(name => access => {
    return mayAlter(access, 'q', 'g', { op: 'bullmq', command: { do: name, ...given } } as never)
  })
const addingToBullmq = (job: object): Check[] =>
  commanding(['add', 'flow'], { job, nodes: [{ topic: 'q', job }] })
const querying = (...names: string[]): Check[] =>
  asking({ op: 'bullmq', queries: names.map(get => ({ get })) } as never)
const waiting = (...names: string[]): Check[] =>
  asking(...names.map(name => ({ op: 'bullmqWait', wait: { for: name } }) as never))
const chosen = { kind: 'invoke', topic: 'q', job: { dedup: 0 }, dependsOn: [] }
const dependingOnChosenId: Check = access =>
  mayAlter(access, 'q', 'g', {
    op: 'flow',
    nodes: [chosen, { topic: 'q', dependsOn: [0] }],
  } as never)
const works = (has: Granted): boolean => has.read && has.readGroup
const adds = (has: Granted): boolean => has.write || has.writeLater

const table: [string, Check[], (has: Granted) => boolean][] = [
  ['adding', altering('add', 'hold', 'cancel', 'signal', 'setScheduler', 'removeScheduler'), adds],
  [
    'routing',
    altering('intend', 'contest', 'unfinished', 'replace', 'placeScheduler', 'declareSchedulers'),
    adds,
  ],
  ['a delivery', asking({ op: 'delivered' }), has => adds(has) || has.read],
  ['kept changes', asking({ op: 'keptIn' }), has => adds(has) || has.read],
  ['a reserved id', asking({ op: 'reserved' }), has => adds(has) || has.read],
  ['a flow', altering('flow'), has => adds(has) && has.writeOther],
  [
    'operating',
    altering('remove', 'retry', 'promote', 'update', 'bulk', 'change', 'pause', 'setGroup'),
    has => adds(has) && has.read,
  ],
  [
    'removing a scheduler by force',
    [access => mayAlter(access, 'q', 'g', { op: 'removeScheduler', id: 'a', force: true })],
    has => adds(has) && has.read,
  ],
  [
    'working',
    [...altering('progress', 'log', 'step', 'write'), access => mayWork(access, 'q', 'g')],
    works,
  ],
  [
    'awaiting a chosen id',
    [dependingOnChosenId, access => mayAwait(access, chosen as never)],
    has => adds(has) && (has.read || has.readEvents),
  ],
  ['output', asking({ op: 'output' }), has => has.read || has.readEvents],
  ['counting', asking({ op: 'summary' }, { op: 'migrated' }), has => has.describe || has.read],
  [
    'a result',
    asking(
      { op: 'watch' },
      { op: 'result' },
      { op: 'find' },
      { op: 'find', parts: ['result', 'progress'] },
    ),
    has => has.read || has.readEvents,
  ],
  [
    'any other query',
    asking(
      ...(['list', 'dependencies', 'groups', 'schedulers'] as const).map(op => ({
        op,
      })),
      ...['data', 'attempts', 'log', 'steps'].map(part => ({ op: 'find' as const, parts: [part] })),
    ),
    has => has.read,
  ],
  ['a message between brokers', altering('deliver'), has => has.cluster],
  [
    "BullMQ's producer",
    [
      ...addingToBullmq({}),
      ...commanding(['setScheduler', 'removeScheduler', 'removeDeduplication', 'publish']),
      ...commanding(['setMeta'], { fields: [['version'], ['opts.maxLenEvents']] }),
    ],
    adds,
  ],
  [
    'a parent or a child in another queue',
    [
      ...addingToBullmq({ parent: { topic: 'r' } }),
      ...commanding(['flow'], { nodes: [{ topic: 'r', job: {} }] }),
    ],
    has => adds(has) && has.writeOther,
  ],
  [
    "BullMQ's operator",
    [
      ...addingToBullmq({ parent: { topic: 'q' }, mayAdopt: true }),
      ...commanding(['revive', 'reviveAll', 'promote', 'changeDelay', 'changePriority', 'pause']),
      ...commanding(['remove', 'removeUnprocessedChildren', 'detach', 'clean', 'obliterate']),
      ...commanding(['setMeta', 'trimEvents'], { fields: [['version'], ['concurrency']] }),
    ],
    has => adds(has) && has.read,
  ],
  [
    "BullMQ's worker",
    [
      ...commanding(['claim', 'finish', 'delay', 'retry', 'release', 'waitForChildren']),
      ...commanding(['extend', 'sweep', 'advanceScheduler']),
    ],
    works,
  ],
  [
    "what BullMQ's workers and operators do",
    commanding(['progress', 'log', 'updateData', 'holdLimiter']),
    has => works(has) || (adds(has) && has.read),
  ],
  [
    "reading BullMQ's jobs and events",
    [
      ...commanding(['listen']),
      ...querying('overview', 'job'),
      ...waiting('job', 'events', 'present', 'clients'),
    ],
    has => has.read,
  ],
  ["BullMQ's counts", querying('overview'), has => has.describe || has.read],
  ['the delivery of a flow', waiting('delivery'), has => adds(has) || has.read],
]

test.each(table)('%s needs exactly the documented ACLs', (_, checks, isAllowed) => {
  const entries = Object.entries(acls)
  for (let bits = 0; bits < 2 ** entries.length; bits++) {
    const given = entries.filter((_, i) => (bits >> i) & 1)
    const has = Object.fromEntries(given.map(([name]) => [name, true])) as Granted
    const may = (...what: string[]) => given.some(([, acl]) => acl === what.join(' '))
    const decisions = checks.map(check => check({ may } as unknown as Access))
    expect(decisions, Object.keys(has).join()).toEqual(checks.map(() => Boolean(isAllowed(has))))
  }
})
