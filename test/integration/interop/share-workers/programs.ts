// Builds the same small queue worker on four clients, which are installed in `.cache`.
//
// A worker takes the bootstrap servers and a queue name as arguments. A job is the text `N KIND`.
// The worker rejects the kind `invalid`, always releases `failing`, releases `flaky` on its first
// delivery, and accepts all others. Before it acknowledges, it prints a line with `accept`,
// `release` or `reject`, N, and the time when the job started, in ms since the epoch.

import { delimiter, join } from 'node:path'
import { fetchJars, javacFlags, javaFlags, run } from '../applications/jvm.ts'
import { installLibrdkafka } from '../librdkafka.ts'

export const clientNames = ['klamm', 'java', 'librdkafka', 'franz-go'] as const
export type ClientName = (typeof clientNames)[number]

export interface WorkerProgram {
  readonly client: ClientName
  readonly file: string
  readonly args: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

const here = import.meta.dirname
const cache = join(here, '../../../../.cache/share-workers')

/** `libs` is a directory with Kafka's jars; by default Maven downloads them. */
export async function workerProgram(client: ClientName, libs?: string): Promise<WorkerProgram> {
  switch (client) {
    case 'klamm':
      return { client, file: process.execPath, args: [join(here, 'worker-main.ts')] }
    case 'java': {
      const classPath = [join(libs ?? (await fetchJars()), '*'), cache].join(delimiter)
      const source = ['-cp', classPath, '-d', cache, join(here, 'ShareWorker.java')]
      await run('javac', [...javacFlags, ...source])
      return { client, file: 'java', args: [...javaFlags, '-cp', classPath, 'ShareWorker'] }
    }
    case 'librdkafka': {
      const args = [join(here, 'share_worker.py')]
      return { client, file: 'python3', args, env: await installLibrdkafka() }
    }
    case 'franz-go': {
      const file = join(cache, client)
      await run('go', ['build', '-C', here, '-buildvcs=false', '-o', file])
      return { client, file, args: [] }
    }
  }
}
