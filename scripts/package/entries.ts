// The packages that `npm run build` makes, and their entry points. An entry point is a line in the
// `exports` of the source package.

import { join } from 'node:path'
import { readFile } from '../repository.ts'

export interface Manifest {
  readonly name: string
  readonly version: string
  readonly description: string
  readonly license: string
  readonly packageManager?: string
  readonly exports?: Readonly<Record<string, string>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
}

/** Paths relative to the repository, by the name of the output file without its extension. */
export type Inputs = Readonly<Record<string, string>>

export interface Package {
  readonly name: string
  readonly description: string
  /** What applications import. */
  readonly entries: Inputs
  /** Entry points of processes and threads. */
  readonly programs: Inputs
  /** Other modules that are loaded by path. */
  readonly modules: Inputs
  /** Not bundled, because they contain binaries, start threads, or are read as files. */
  readonly dependencies: readonly string[]
}

const codecs = ['@node-rs/crc32', 'lz4-napi', 'snappy']

const jobThread = { 'job-thread': 'packages/client/src/queue/working/threads/job-thread.ts' }

/** It exports nothing, and acts when it is loaded, so it is no entry point like the others. */
export const preload = { subpath: './bullmq/register', name: 'bullmq-register' } as const

export const klamm: Package = {
  name: 'klamm',
  description: manifestIn('.').description,
  entries: entriesOf('packages/library'),
  programs: {
    klamm: 'packages/cli/src/main.ts',
    'thread-main': 'packages/cluster/src/launch/thread-main.ts',
    'process-main': 'packages/cluster/src/launch/process-main.ts',
    'supervisor-main': 'packages/provision/src/supervisor-main.ts',
  },
  modules: {
    client: 'packages/client/src/index.ts',
    [preload.name]: 'packages/library/src/bullmq-register/index.ts',
    'bench-thread': 'packages/cli/src/bench/bench-thread.ts',
    'read-thread-main': 'packages/broker/src/storage/engine/read-thread-main.ts',
    'disk-thread-main': 'packages/broker/src/storage/engine/disk-thread-main.ts',
    'object-thread-main': 'packages/node/src/objects/object-thread-main.ts',
    cleaner: 'packages/broker/src/compaction/cleaner.ts',
    'record-tasks': 'packages/broker/src/records/record-tasks.ts',
    'schema-tasks': 'packages/broker/src/schema-registry/schema-tasks.ts',
    'compiled-code': 'packages/base/src/node/compiled-code.ts',
    ...jobThread,
  },
  dependencies: [...codecs, 'fs-native-extensions', 'lmdb', 'piscina', 'uplot'],
}

export const client: Package = {
  name: '@klamm/client',
  description: 'Job queues, producer, consumer and admin client for Klamm and Apache Kafka',
  entries: entriesOf('packages/client'),
  programs: {},
  modules: jobThread,
  dependencies: [...codecs, 'piscina'],
}

export function manifestIn(path: string): Manifest {
  return JSON.parse(readFile(join(path, 'package.json'))) as Manifest
}

/** `.` becomes `index`, and `./kafkajs` becomes `kafkajs`. `./internal…` is left out. */
export function entriesOf(path: string): Inputs {
  const all = Object.entries(manifestIn(path).exports ?? {})
  const entries = all.filter(
    ([subpath]) => !subpath.startsWith('./internal') && subpath !== preload.subpath,
  )
  return Object.fromEntries(
    entries.map(([subpath, file]) => [subpath.slice(2) || 'index', join(path, file)]),
  )
}
