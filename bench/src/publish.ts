// `npm run bench -- publish [PART…]`: the run whose results are in the repository and its README.

import { spawnSync } from 'node:child_process'
import { relative } from 'node:path'
import { parseArgs } from 'node:util'
import { checkOut, releaseCommits } from '../../scripts/checkout.ts'
import { streamsRelease } from './against/targets.ts'
import { publishedDirectory, updateReadme } from './readme.ts'

const jsonRows = ['lz4', 'zstd'].flatMap(codec => [
  `json-${codec}-java`,
  `json-${codec}-librdkafka`,
])
const namedRun = (name: string, rows: readonly string[]): string[] => [
  'against/main.ts',
  ...[
    '--name',
    name,
    '--rows',
    rows.join(','),
    '--rounds',
    '3',
    '--klamm-warm-up',
    '60',
    '--minutes',
    '60',
  ],
]

/** Each part's program and arguments. Only `backlog` does not need a quiet machine. */
const parts: Readonly<Record<string, () => string[]>> = {
  queues: () => [
    'queues/main.ts',
    ...['--loads', 'embedded-30,embedded-300,bulk,single,20kb,200kb', '--rounds', '3'],
  ],
  service: () => ['queues/main.ts', '--loads', 'service'],
  streams: () => [
    'against/main.ts',
    ...['--rows', 'produce-1k,floor,consume-1k,produce-100,produce-small,latency,kill,start,idle'],
    ...['--rounds', '3', '--klamm-warm-up', '60'],
  ],
  keyed: () => namedRun('keyed', [...jsonRows, 'three-groups']),
  tls: () =>
    namedRun(
      'tls',
      jsonRows.map(row => `${row}-tls`),
    ),
  rates: () => [
    'queues/main.ts',
    ...['--loads', 'rates', '--systems', 'klamm,rabbitmq,bullmq-3,jetstream,bullmq'],
  ],
  clients: () => ['clients/main.ts'],
  release: () => [
    'against/main.ts',
    ...['--checkout', checkOut(releaseCommits().get(streamsRelease.version) ?? '')],
    ...['--rows', 'produce-1k,consume-1k', '--rounds', '1', '--klamm-warm-up', '24'],
  ],
  aged: () => ['queues/main.ts', '--loads', 'aged', '--systems', 'klamm,bullmq,reclaiming-off'],
  background: () => ['queues/main.ts', '--loads', 'background', '--systems', 'klamm'],
  backlog: () => ['queues/main.ts', '--loads', 'backlog', '--systems', 'klamm,bullmq'],
}

const { values, positionals } = parseArgs({
  options: {
    out: { type: 'string', default: relative('.', publishedDirectory) || '.' },
    'readme-only': { type: 'boolean', default: false },
  },
  allowPositionals: true,
})
const unknown = positionals.find(name => !Object.hasOwn(parts, name))
if (unknown !== undefined) {
  console.error(`a part must be one of ${Object.keys(parts).join(', ')}; got '${unknown}'`)
  process.exit(2)
}
if (values['readme-only']) {
  updateReadme(publishedDirectory)
  process.exit()
}
for (const name of positionals.length > 0 ? positionals : Object.keys(parts)) {
  const [program, ...args] = parts[name]?.() ?? []
  const command = [`${import.meta.dirname}/${program}`, ...args, '--out', values.out]
  const { status } = spawnSync(process.execPath, command, { stdio: 'inherit' })
  console.error(`${name} ${status === 0 ? 'ended' : 'FAILED'} at ${Math.round(process.uptime())} s`)
  if (status !== 0) process.exitCode = 1
}
