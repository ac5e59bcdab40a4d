// The order of the folders inside each package, which scripts/layers.ts checks.

import { dirname, join, matchesGlob } from 'node:path'

/**
 * The entries of each source directory, lowest first. An entry may import those before it, type
 * imports included. Files that are not listed lie below all folders, and may import each other. The
 * exception is `index.ts`, which lies above everything. A directory without folders needs no row,
 * and a folder has one only if its own entries are ordered.
 */
export const folderOrder: Readonly<Record<string, string>> = {
  'base/src': 'env node',
  'protocol/src': 'apis consumer-protocol records sasl queue.ts',
  'schemas/src': 'avro json protobuf',
  'broker/src': `background config size-limits.ts metadata quota metrics storage records security
    network request quorum log partition produce fetch retention compaction replication coordinator
    backup tier schema-registry retry cron log-index schedule share jobs inspect disaster restore
    lease demotion apis server`,
  'broker/src/jobs': `table state rules serving bullmq events migration forwarding inbox
    share-consumers subscriptions store-replica.ts report.ts stuck-log.ts job-stores.ts erasure
    retention-holds.ts deploy-rules.ts`,
  'client/src': `network metadata options.ts default-env.ts core.ts client-owner.ts serde admin
    queue-topic-warning.ts consumer producer pipeline share queue kafka.ts define kafkajs bullmq
    opentelemetry schema-registry deploy-check internal.ts`,
  'client/src/queue': `types common errors definitions payloads options cluster topic-records
    backend store setup adding finding output steps working outbox topics apache-kafka
    store-queue.ts queue-references.ts open-queue.ts queue.ts queues.ts queue-inspector.ts`,
  'inspect/src': 'state health explain',
  'node/src':
    'config directory security objects metrics registry-listener run settings peers join host',
  'cluster/src': `directory members.ts reassignment faults clients auto-restart launch service
    cluster.ts snapshots.ts start-cluster.ts http`,
  'provision/src': `plan stored-configs.ts spec.ts state-file.ts state.ts handover supervisor
    control.ts supervisor-main.ts`,
  'testing/src': 'simulation check-handler check-deploy test-cluster find-bugs',
  'console/src': 'api server',
  'console/ui': 'lib components screens app.tsx main.tsx',
  'msk/src': 'model home run api server start-msk.ts',
  'library/src': 'bullmq-register',
  'cli/src': 'bench consume produce schema commands program.ts run.ts main.ts',
}

/** Folders that are lower than a directory's entries, but that these must not import either. */
const keptOut: readonly { readonly of: string; readonly imports: string; readonly why: string }[] =
  [
    {
      of: 'packages/broker/src/jobs/{table,state,rules,serving,bullmq}/**',
      imports: 'packages/broker/src/{schedule,share}/**',
      why: 'only the adapters of a job store for its other topics and for share consumers know those',
    },
    {
      of: 'packages/client/src/{*,!(queue)/**,queue/!(open-queue.ts|queue-inspector.ts)}',
      imports: 'packages/client/src/queue/apache-kafka/**',
      why: 'only a queue and its inspector choose the backend for Apache Kafka',
    },
  ]

/** Checks an import between two entries of the innermost ordered directory that holds both. */
export function problemWithOrder(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith('.')) return undefined
  const target = join(dirname(path), specifier)
  const rule = keptOut.find(each => matchesGlob(path, each.of) && matchesGlob(target, each.imports))
  if (rule !== undefined) return `${specifier} must not be imported here: ${rule.why}`
  const directory = directoriesOf(path).findLast(each => directoriesOf(target).includes(each))
  if (directory === undefined) return undefined
  const [from, to] = [entryOf(directory, path), entryOf(directory, target)]
  const order = [...(folderOrder[directory]?.split(/\s+/) ?? []), 'index.ts']
  const where = `folderOrder['${directory}'] in scripts/folder-order.ts`
  const unlisted = [from, to].find(({ name, isFolder }) => isFolder && !order.includes(name))
  if (unlisted !== undefined) return `add ${unlisted.name} to ${where}`
  if (order.indexOf(to.name) <= order.indexOf(from.name)) return undefined
  return `${from.name} must not import ${to.name}, which is higher in ${where}`
}

/** The source directory of a file, and the directories in it that have a row, outermost first. */
function directoriesOf(path: string): string[] {
  const source = /^packages\/([^/]+\/(?:src|ui))\//.exec(path)?.[1]
  if (source === undefined) return []
  const ordered = Object.keys(folderOrder).filter(each => path.startsWith(`packages/${each}/`))
  return [source, ...ordered].sort((a, b) => a.length - b.length)
}

function entryOf(directory: string, path: string): { name: string; isFolder: boolean } {
  const [name = '', ...rest] = path.slice(`packages/${directory}/`.length).split('/')
  return { name, isFolder: rest.length > 0 }
}
