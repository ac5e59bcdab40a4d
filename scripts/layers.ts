// Checks the import rules. A package imports only from the layers below it:
//
//   base ← protocol, raft, schemas ← broker, client ← inspect ← node ← cluster
//   ← provision, testing ← msk, console ← cli, library
//   sim: base, protocol;  examples: only the package `klamm`
//
// The folders of each package are layered too (folder-order.ts). Pure code imports only pure code,
// and only listed files import `node:*` or lmdb. `node scripts/layers.ts` prints every import that
// breaks a rule.

import { dirname, join, matchesGlob } from 'node:path'
import { type ESTree, Visitor } from 'rolldown/utils'
import { problemWithOrder } from './folder-order.ts'
import { isPure } from './pure.ts'
import { filesBelow, readFile, report } from './repository.ts'
import { lineAt, type Problem, parseModule } from './source-file.ts'

/** The other packages that each package may import. */
const packageLayers: Readonly<Record<string, readonly string[]>> = {
  base: [],
  protocol: ['base'],
  raft: ['base'],
  schemas: [],
  broker: ['base', 'protocol', 'raft', 'schemas'],
  client: ['base', 'protocol', 'schemas'],
  inspect: ['base', 'protocol', 'client'],
  node: ['base', 'protocol', 'raft', 'broker', 'inspect'],
  cluster: ['base', 'protocol', 'broker', 'client', 'node'],
  provision: ['base', 'protocol', 'broker', 'client', 'node', 'cluster'],
  testing: ['base', 'protocol', 'broker', 'client', 'node', 'cluster', 'sim'],
  console: ['base', 'protocol', 'client', 'inspect', 'cluster'],
  msk: ['base', 'node', 'provision'],
  cli: [
    'base',
    'protocol',
    'broker',
    'client',
    'inspect',
    'node',
    'cluster',
    'provision',
    'testing',
    'console',
    'msk',
  ],
  sim: ['base', 'protocol'],
  library: ['client', 'node', 'cluster', 'provision', 'testing', 'console', 'msk'],
}

/** Tests and their helpers. */
const testFiles = ['**/*.test.ts', '**/*.fuzz.ts', '**/src/**/testing/**']

/** The modules of other packages that pure code may import. */
const pureModules = [
  '@klamm/base',
  '@klamm/protocol/errors',
  '@klamm/base/assert',
  '@klamm/protocol/autopilot-status',
  '@klamm/protocol/cluster-health',
  '@klamm/protocol/health-codes',
  '@klamm/protocol/batch-header',
  '@klamm/protocol/bullmq',
  '@klamm/protocol/jobs',
  '@klamm/protocol/levels',
  '@klamm/protocol/job-errors',
  '@klamm/protocol/job-erasure',
  '@klamm/protocol/job-holds',
  '@klamm/protocol/declarations',
  '@klamm/protocol/subscriptions',
  '@klamm/protocol/job-output',
  '@klamm/protocol/job-statistics',
  '@klamm/protocol/suspicion',
  '@klamm/protocol/replica-health',
]

/** Libraries, each with the pure files that may import it. */
const pureLibraries: Readonly<Record<string, string>> = {
  '@klamm/raft': 'packages/broker/src/metadata/autopilot/**',
  'ipaddr.js': 'packages/broker/src/{config,metadata}/**',
  msgpackr: 'packages/raft/src/**',
}

interface Permission {
  readonly files: readonly string[]
  readonly why: string
}

/** The files that may import `node:*`. All other code does its I/O through Env. */
const nodeImporters: readonly Permission[] = [
  { files: ['packages/base/src/node/**'], why: 'the real Env' },
  { files: testFiles, why: 'tests and their tools' },
  {
    files: ['packages/protocol/src/records/{compression,zlib-codecs,native-codecs}.ts'],
    why: 'compression is deterministic',
  },
  {
    files: [
      'packages/protocol/src/sasl/scram-keys.ts',
      'packages/broker/src/security/authentication/credentials.ts',
      'packages/broker/src/compaction/key-offsets.ts',
      'packages/broker/src/schema-registry/schema-tasks.ts',
      'packages/broker/src/schedule/schedule-records.ts',
      'packages/node/src/security/iam/sigv4.ts',
      'packages/sim/src/secrets.ts',
    ],
    why: 'hashing is deterministic',
  },
  { files: ['packages/client/src/diagnostics.ts'], why: 'diagnostics channels' },
  { files: ['packages/client/src/define/call-order.ts'], why: 'ticks have a fixed order' },
  {
    files: ['packages/client/src/queue/working/threads/{thread-pool,job-thread}.ts'],
    why: 'job threads',
  },
  {
    files: ['packages/client/src/define/{computed-defaults,replayed-values}.ts'],
    why: 'comparing and hashing values is deterministic',
  },
  {
    files: ['packages/client/src/queue/{errors/{thrown,error-copies},options/replay-options}.ts'],
    why: 'formatting values and testing their types is deterministic',
  },
  {
    files: [
      'packages/client/src/serde/{json-losses,owned,plain-json}.ts',
      'packages/client/src/consumer/delivery/handler-{failures,timeout}.ts',
    ],
    why: 'they only format values, test their types, and raise a limit on listeners',
  },
  {
    files: ['packages/client/src/queue/steps/step-function.ts'],
    why: 'telling whether code runs inside a step',
  },
  {
    files: [
      'packages/client/src/queue/steps/{limiter-slots,signal-readers,step-call}.ts',
      'packages/client/src/deploy-check/dry-runs.ts',
      'packages/client/src/queue/working/{job-effects,job-scope,threads/thread-calls}.ts',
    ],
    why: 'carrying the asynchronous context of a job does no I/O',
  },
  {
    files: ['packages/broker/src/network/connection.ts', 'packages/node/src/objects/within.ts'],
    why: 'the listener limit of a signal',
  },
  {
    files: ['packages/broker/src/storage/{engine/*,disk/disk-files}.ts'],
    why: 'the real storage engine',
  },
  {
    files: [
      'packages/node/src/{config/listeners,join/own-address,join/founding-permission}.ts',
      'packages/node/src/security/{oauth-validation/{jwks,verify-token},iam/keys-file,tls/*}.ts',
    ],
    why: 'addresses, file URLs, keys and certificates',
  },
  {
    files: [
      'packages/cluster/src/{launch/*,service/host-launch}.ts',
      'packages/node/src/{run/{open-node,memory-budget},settings/*,peers/*,host/*}.ts',
    ],
    why: 'brokers in threads and processes',
  },
  {
    files: [
      'packages/cluster/src/{members,directory/*,service/start-broker}.ts',
      'packages/cluster/src/service/{container,development-*,directory-checks,replace-unused}.ts',
      'packages/node/src/directory/*.ts',
    ],
    why: 'data directories',
  },
  {
    files: [
      'packages/node/src/config/backup-url.ts',
      'packages/node/src/objects/{file-store,mount-points,object-tasks,object-thread-main}.ts',
      'packages/node/src/objects/restore-directory.ts',
    ],
    why: 'the real object stores',
  },
  {
    files: ['packages/node/src/metrics/{http,node-report}.ts'],
    why: 'process metrics and their HTTP listener',
  },
  {
    files: ['packages/provision/src/{passwords,state-file,control,supervisor/*,handover/*}.ts'],
    why: 'the supervisor process, its state file and its control socket',
  },
  {
    files: ['packages/cluster/src/service/{service-broker,host-member,process/*,sharing/*}.ts'],
    why: 'signals, and the processes of a host that share a broker',
  },
  {
    files: ['packages/cluster/src/service/{join-warning,threads/*}.ts'],
    why: "the default broker follows the application's processes and threads",
  },
  {
    files: ['packages/testing/src/check-handler/{shifted-globals,captured-variables,trial}.ts'],
    why: 'the time, the random numbers and the variables of a handler that is being checked',
  },
  {
    files: ['packages/testing/src/simulation/{node-globals,virtual-timers,process-points}.ts'],
    why: "Node's timers and random numbers in users' simulated programs",
  },
  {
    files: ['packages/testing/src/simulation/{call-place,run-faults}.ts'],
    why: 'formatting paths and values for the report of a simulation',
  },
  {
    files: ['packages/testing/src/test-cluster/token-issuer.ts'],
    why: 'the signing key of OAuth tokens, and the file from which brokers read it',
  },
  { files: ['packages/testing/src/find-bugs/*'], why: "a service's real processes and sockets" },
  { files: ['packages/testing/src/check-deploy/sample-file.ts'], why: 'sample files' },
  { files: ['packages/cluster/src/http/*', 'packages/console/src/server/**'], why: 'HTTP servers' },
  {
    files: ['packages/node/src/registry-listener/*'],
    why: 'the HTTP server of the schema registry',
  },
  {
    files: ['packages/msk/src/{start-msk,home/*,run/port-blocks,server/*}.ts'],
    why: 'the MSK server, its files and its ports',
  },
  { files: ['packages/library/src/bullmq-register/*'], why: 'finding and loading BullMQ' },
  { files: ['packages/cluster/src/clients/process-socket.ts'], why: 'KafkaJS needs Node streams' },
  {
    files: ['packages/client/src/bullmq/{backend,connection,queue-context,version}.ts'],
    why: "BullMQ's events and version",
  },
  {
    files: ['packages/cli/src/**', 'scripts/**', 'bench/**', 'test/**', 'examples/**'],
    why: 'programs and tools',
  },
  { files: ['vitest.config.ts'], why: 'the number of cores and the directory of the cache' },
]

/** Node modules without I/O. Any file may import them, except pure code. */
const dataModules = ['node:buffer']

const lmdbImporters = ['packages/broker/src/storage/engine/lmdb-database.ts']
/** Measures what LMDB costs without Klamm. */
const lmdbFloor = 'bench/src/small-writes/floor-main.ts'

interface Import {
  readonly specifier: string
  readonly line: number
}

/** Text that may contain an import that the parser's module record does not list in full. */
const needsSyntaxTree = /\brequire\b|\bimport\s*[(/]|\bexport\s*(?:type\s*)?\{\s*[}/]/

/** Every import, re-export, dynamic import and `require` whose specifier is a string literal. */
export function importsOf(path: string, text: string): Import[] {
  const parsed = parseModule(path, text)
  const { staticImports, staticExports } = parsed.module
  // Keyed by offset, because a re-export has one entry per name.
  const specifiers = new Map<number, string>()
  for (const { moduleRequest } of [...staticImports, ...staticExports.flatMap(e => e.entries)]) {
    if (moduleRequest !== null) specifiers.set(moduleRequest.start, moduleRequest.value)
  }
  const add = (node: ESTree.Argument | null | undefined): void => {
    if (node?.type !== 'Literal' || typeof node.value !== 'string') return
    specifiers.set(node.start, node.value)
  }
  // Building the syntax tree of every file would double the run time.
  if (needsSyntaxTree.test(text)) {
    new Visitor({
      ExportNamedDeclaration: ({ source }) => add(source),
      ImportExpression: ({ source }) => add(source),
      TSImportType: ({ source }) => add(source),
      TSExternalModuleReference: ({ expression }) => add(expression),
      CallExpression({ callee, arguments: [first] }) {
        if (/\brequire(?:\.resolve)?$/.test(text.slice(callee.start, callee.end))) add(first)
      },
    }).visit(parsed.program)
  }
  return [...specifiers]
    .sort(([a], [b]) => a - b)
    .map(([start, specifier]) => ({ specifier, line: lineAt(text, start) }))
}

/** The imports of one file that break a rule. `path` is relative to the repository root. */
export function layerProblems(path: string, text: string): Problem[] {
  const problems: Problem[] = []
  for (const { specifier, line } of importsOf(path, text)) {
    const message =
      problemWithPackage(path, specifier) ??
      problemWithPurity(path, specifier) ??
      (isIn(path, testFiles) ? undefined : problemWithOrder(path, specifier)) ??
      problemWithUi(path, specifier) ??
      problemWithIo(path, specifier)
    if (message !== undefined) problems.push({ path, line, message })
  }
  return problems
}

/** Checks an import that crosses a package boundary. */
function problemWithPackage(path: string, specifier: string): string | undefined {
  const from = packageOf(path)
  const to = specifier.startsWith('.')
    ? packageOf(join(dirname(path), specifier))
    : /^@klamm\/([\w-]+)/.exec(specifier)?.[1]
  if (to === undefined || from === to) return undefined
  if (to === 'test' || to === 'bench' || to.startsWith('examples/'))
    return `${to} must not be imported from outside`
  // Scripts, tests and benchmarks may import any package.
  if (from === undefined || from === 'test' || from === 'bench') return undefined
  if (specifier.startsWith('.'))
    return `${specifier} is in another package: import it by package name`
  if (from.startsWith('examples/')) return `an example imports from klamm, not from ${specifier}`
  const allowed = packageLayers[from]
  if (allowed === undefined) return `add the package ${from} to packageLayers in scripts/layers.ts`
  if (allowed.includes(to) || (['base', 'sim', 'testing'].includes(to) && isIn(path, testFiles)))
    return undefined
  return `${from} may import ${list(allowed)}, not ${to}`
}

function problemWithPurity(path: string, specifier: string): string | undefined {
  if (!isPure(path) || pureModules.includes(specifier)) return undefined
  const isAllowed = specifier.startsWith('.')
    ? isPure(join(dirname(path), specifier))
    : matchesGlob(path, pureLibraries[specifier] ?? '')
  return isAllowed ? undefined : `pure code must import only pure code, not ${specifier}`
}

const uiTypes = ['@klamm/inspect/explain/core/explanation']

/** The console's UI runs in a browser, and knows the server only by the types of its API. */
function problemWithUi(path: string, specifier: string): string | undefined {
  if (!path.startsWith('packages/console/ui/')) return undefined
  const isAllowed = specifier.startsWith('.')
    ? matchesGlob(join(dirname(path), specifier), 'packages/console/{ui,src/api}/**')
    : !specifier.startsWith('@klamm/') || uiTypes.includes(specifier)
  return isAllowed ? undefined : `the UI may import only src/api from the server, not ${specifier}`
}

function problemWithIo(path: string, specifier: string): string | undefined {
  if (specifier === 'lmdb' && !isIn(path, [...lmdbImporters, lmdbFloor, ...testFiles])) {
    return `lmdb may be imported only by ${list(lmdbImporters)}`
  }
  if (!specifier.startsWith('node:') || dataModules.includes(specifier)) return undefined
  if (nodeImporters.some(({ files }) => isIn(path, files))) return undefined
  return `${specifier} bypasses Env: use Env, or add this file to nodeImporters in scripts/layers.ts`
}

/** `broker` for packages/broker/…, `examples/x`, `test`, `bench`; undefined at the root. */
function packageOf(path: string): string | undefined {
  const [first, second] = path.split('/')
  if (first === 'packages') return second
  if (first === 'examples') return `examples/${second}`
  return first === 'test' || first === 'bench' ? first : undefined
}

function isIn(path: string, globs: readonly string[]): boolean {
  return globs.some(glob => matchesGlob(path, glob))
}

function list(names: readonly string[]): string {
  return names.length === 0 ? 'nothing' : names.join(', ')
}

if (import.meta.main) {
  const given = process.argv.slice(2)
  const files = filesBelow(given.length > 0 ? given : ['.'], ['.ts', '.tsx'])
  const problems = files.flatMap(path => layerProblems(path, readFile(path)))
  report('layers', files.length, problems)
}
