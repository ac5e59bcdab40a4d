// The order of the folders inside each package, which scripts/layers.ts checks.

import { dirname, join } from 'node:path'

/**
 * The entries of each source directory, lowest first. An entry may import those before it, type
 * imports included. Files that are not listed lie below all folders, and may import each other. The
 * exception is `index.ts`, which lies above everything. A directory without folders needs no row.
 */
export const folderOrder: Readonly<Record<string, string>> = {
  'base/src': 'env node',
  'protocol/src': 'apis consumer-protocol records sasl queue.ts',
  'schemas/src': 'avro json protobuf',
  'broker/src': `background config size-limits.ts metadata quota metrics storage records security
    network request quorum log partition backup produce fetch retention tier compaction
    replication coordinator retry cron log-index schedule share jobs inspect disaster restore apis
    server`,
  'client/src': `network metadata options.ts default-env.ts core.ts client-owner.ts serde admin
    consumer producer pipeline share queue kafka.ts kafkajs bullmq opentelemetry schema-registry
    internal.ts`,
  'inspect/src': 'state health explain',
  'node/src': 'config directory security objects metrics registry run settings peers join host',
  'cluster/src': `directory members.ts reassignment faults clients auto-restart launch service
    cluster.ts snapshots.ts start-cluster.ts`,
  'provision/src': `plan stored-configs.ts spec.ts journal.ts state.ts handover supervisor
    control.ts supervisor-main.ts`,
  'testing/src': 'test-cluster simulation',
  'console/src': 'api server',
  'console/ui': 'lib components screens app.tsx main.tsx',
  'msk/src': 'model home run api server start-msk.ts',
  'cli/src': 'bench consume produce queue schema commands program.ts run.ts main.ts',
}

/** Checks an import between two entries of one source directory. */
export function problemWithOrder(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith('.')) return undefined
  const from = entryOf(path)
  const to = entryOf(join(dirname(path), specifier))
  if (from === undefined || from.directory !== to?.directory) return undefined
  const order = [...(folderOrder[from.directory]?.split(/\s+/) ?? []), 'index.ts']
  const where = `folderOrder['${from.directory}'] in scripts/folder-order.ts`
  const unlisted = [from, to].find(({ name, isFolder }) => isFolder && !order.includes(name))
  if (unlisted !== undefined) return `add ${unlisted.name} to ${where}`
  if (order.indexOf(to.name) <= order.indexOf(from.name)) return undefined
  return `${from.name} must not import ${to.name}, which is higher in ${where}`
}

interface Entry {
  /** A key of `folderOrder`. */
  readonly directory: string
  readonly name: string
  readonly isFolder: boolean
}

function entryOf(path: string): Entry | undefined {
  const [, directory, name, slash] = /^packages\/([^/]+\/(?:src|ui))\/([^/]+)(\/)?/.exec(path) ?? []
  if (directory === undefined || name === undefined) return undefined
  return { directory, name, isFolder: slash !== undefined }
}
