// The longer suites that a change needs, by the paths that it touches.

import { matchesGlob } from 'node:path'

/** The globs are below `packages/`, without `src/`, unless they begin with a slash. */
type Area = readonly [globs: readonly string[], ...suites: string[]]

export const areas: readonly Area[] = [
  [
    [
      'raft/**',
      'broker/{metadata,quorum,replication,partition,coordinator,share,fetch,produce}/**',
      'client/{producer,consumer,share,network,metadata,pipeline}/**',
    ],
    'sim',
    'chaos',
  ],
  [
    ['broker/{storage,log,log-index,compaction,retention}/**'],
    ...['power-cuts', 'damage', 'damage:files', 'sim'],
  ],
  [['broker/{storage,log,produce,replication}/**'], 'bench small-writes'],
  [['client/consumer/**'], 'long --full --only rebalances'],
  [
    ['broker/jobs/**', 'client/queue/**', 'protocol/job*'],
    ...['sim:jobs', 'sim --load stores', 'chaos:queue'],
  ],
  [['client/queue/{adding,options,outbox}/**'], 'sim:admission'],
  [['client/queue/{definitions,options}/**', 'broker/jobs/**/*schedul*'], 'sim:definitions'],
  [['client/define/topics/**', '*/**/*subscri*', '*/**/subscri*/**'], 'sim:subscriptions'],
  [['client/{define,deploy-check,queue/steps}/**', 'testing/check-deploy/**'], 'sim:builds'],
  [['client/queue/steps/**', 'broker/jobs/**/*step*'], 'long --full --only steps'],
  [['broker/retention/**', 'broker/jobs/**/*{result,retention,trimming}*'], 'sim:keeping'],
  [['*/**/*failure-{jobs,runs}*', 'client/define/on-failure*'], 'long --full --only deaths'],
  [['*/**/bullmq/**'], 'sim:bullmq'],
  [
    ['broker/{backup,restore,lease}/**', 'node/objects/**'],
    ...['sim:backup', 'chaos:deploys single-instance lost-disks'],
  ],
  [['node/peers/**', 'broker/{backup,lease}/**'], 'sim:copies', 'chaos:deploys copies'],
  [['broker/{demotion,partition}/**', 'broker/**/*demot*'], 'sim:slow'],
  [['broker/tier/**'], 'sim:tier'],
  [
    ['node/{join,host}/**', 'broker/metadata/autopilot/**', 'cluster/service/**'],
    ...['sim:elastic', 'sim:elastic --deploys', 'sim:elastic --outages'],
    ...['chaos:scaling', 'chaos:deploys'],
  ],
  [['*/schema-registry/**', 'schemas/**'], 'sim:registry'],
  [['{broker,protocol}/apis/**'], 'fuzz', 'interop:diff', 'intrude'],
  [['broker/security/**'], 'intrude'],
  [['{broker,node}/**/*{memory,limits}*'], 'memory'],
  [
    ['protocol/**', '{broker,raft}/**/*codec*', 'broker/{storage,jobs/state,metadata/records}/**'],
    'upgrade-test',
  ],
  [['{client,cluster,cli,testing,provision,msk,library}/**'], 'released-programs'],
  [['msk/**'], 'interop:aws'],
  [['/scripts/{build.ts,package/**}', 'library/**'], 'runtimes', 'platforms image'],
  [['base/node/**', 'broker/storage/engine/**', 'node/directory/**'], 'platforms windows'],
  [['/test/simulation/{mutations/**,**/*checker*}'], 'sim:bugs'],
]

export function isInArea(path: string, glob: string): boolean {
  if (glob.startsWith('/')) return matchesGlob(path, glob.slice(1))
  const [, name, rest] = /^packages\/([^/]+)\/src\/(.*)/.exec(path) ?? []
  return name !== undefined && matchesGlob(`${name}/${rest}`, glob)
}

/** Returns commands. A change to a test file alone needs none. */
export function suitesFor(changed: readonly string[]): string[] {
  const paths = changed.filter(path => !/\.(?:test\.ts|md)$/.test(path))
  const needed = areas.flatMap(([globs, ...suites]) =>
    globs.some(glob => paths.some(path => isInArea(path, glob))) ? suites : [],
  )
  return [...new Set(needed)].map(each =>
    each.startsWith('bench ') ? `npm run bench -- ${each.slice(6)}` : `npm run suite -- ${each}`,
  )
}
