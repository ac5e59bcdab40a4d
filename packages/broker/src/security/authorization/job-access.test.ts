// The table of permissions in docs/reference/job-store.md, for every combination of the ACLs.

import type { JobOperation, JobQuery } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import type { Access } from './access.ts'
import { mayAlter, mayQuery, mayWork } from './job-access.ts'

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
const adds = (has: Granted): boolean => has.write || has.writeLater

const table: [string, Check[], (has: Granted) => boolean][] = [
  ['adding', altering('add', 'hold', 'cancel', 'signal', 'setScheduler', 'removeScheduler'), adds],
  ['a reserved id', asking({ op: 'reserved' }), has => adds(has) || has.read],
  ['a flow', altering('flow'), has => adds(has) && has.writeOther],
  [
    'operating',
    altering('remove', 'retry', 'promote', 'update', 'bulk', 'pause', 'setGroup'),
    has => adds(has) && has.read,
  ],
  [
    'working',
    [...altering('progress', 'log', 'step'), access => mayWork(access, 'q', 'g')],
    has => has.read && has.readGroup,
  ],
  ['counting', asking({ op: 'summary' }), has => has.describe || has.read],
  [
    'a result',
    asking({ op: 'watch' }, { op: 'find' }, { op: 'find', parts: ['result', 'progress'] }),
    has => has.read || has.readEvents,
  ],
  [
    'any other query',
    asking(
      ...(['list', 'dependencies', 'groups', 'schedulers', 'retryKey'] as const).map(op => ({
        op,
      })),
      ...['data', 'attempts', 'log', 'steps'].map(part => ({ op: 'find' as const, parts: [part] })),
    ),
    has => has.read,
  ],
  ['a message between brokers', altering('deliver'), has => has.cluster],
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
