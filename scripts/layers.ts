// Which part may import which, as data. A package imports only downwards:
//
//   base ← protocol, raft ← broker, client ← cluster ← cli;  sim: base, protocol
//   examples: client, cluster
//
// The folders of the broker have an order too. Pure code imports only pure code, and few files
// import `node:*` or lmdb. `node scripts/layers.ts` prints every import that breaks a rule.

import { dirname, join, matchesGlob } from 'node:path'
import { isPure } from './pure.ts'
import { filesBelow, readFile, report } from './repository.ts'
import { lineAt, type Problem, type SourceFile, sourceFile } from './source-file.ts'

/** What each package may import besides itself, with what lies below. */
const below: Readonly<Record<string, readonly string[]>> = {
  base: [],
  protocol: ['base'],
  raft: ['base'],
  broker: ['base', 'protocol', 'raft'],
  client: ['base', 'protocol'],
  cluster: ['base', 'protocol', 'raft', 'broker', 'client', 'sim'],
  cli: ['base', 'protocol', 'raft', 'broker', 'client', 'cluster'],
  sim: ['base', 'protocol'],
}

/** What programs of users import. */
const publicPackages: readonly string[] = ['client', 'cluster']

/** Files that are no part of a running broker. */
const proof = ['**/*.test.ts', '**/*.fuzz.ts', '**/*.bench.ts', '**/testing/**']

/** The entries of packages/broker/src. Each may import those before it, type imports included. */
const brokerOrder: readonly string[] = [
  'limits.ts',
  'background',
  'config',
  'size-limits.ts',
  'metadata',
  'quota',
  'metrics',
  'storage',
  'records',
  'security',
  'network',
  'request',
  'quorum',
  'log',
  'partition',
  'produce',
  'fetch',
  'retention',
  'compaction',
  'replication',
  'coordinator',
  'inspect',
  'apis',
  'server',
  'index.ts',
]

const brokerSource = 'packages/broker/src/'

/** What pure code may import from other packages. */
const pureModules = ['@klamm/base', '@klamm/protocol/errors', '@klamm/protocol/batch-header']

/** Libraries that some pure code may import too. */
const pureLibraries: Readonly<Record<string, string>> = {
  'ipaddr.js': 'packages/broker/src/{config,metadata}/**',
  msgpackr: 'packages/raft/src/**',
}

interface Permission {
  readonly files: readonly string[]
  readonly why: string
}

/** Who may import `node:*`: everything else reaches the world through Env. */
const nodeImporters: readonly Permission[] = [
  { files: ['packages/base/src/node/**'], why: 'the real Env' },
  { files: proof, why: 'tests and their tools' },
  {
    files: ['packages/protocol/src/records/{compression,zlib-codecs,native-codecs}.ts'],
    why: 'compression is deterministic',
  },
  {
    files: [
      'packages/protocol/src/sasl/scram-keys.ts',
      'packages/broker/src/security/authentication/credentials.ts',
      'packages/broker/src/compaction/key-offsets.ts',
      'packages/sim/src/secrets.ts',
    ],
    why: 'hashing is deterministic',
  },
  { files: ['packages/client/src/diagnostics.ts'], why: 'diagnostics channels' },
  {
    files: ['packages/broker/src/storage/{engine/*,disk/disk-files}.ts'],
    why: 'the real storage engine',
  },
  {
    files: ['packages/cluster/src/{config/listeners,oauth/jwks,tls/*}.ts'],
    why: 'addresses, file URLs, keys and certificates',
  },
  {
    files: ['packages/cluster/src/{launch/*,node/open-node,hosts/*}.ts'],
    why: 'brokers in threads and processes',
  },
  { files: ['packages/cluster/src/{members,directory/*}.ts'], why: 'data directories' },
  {
    files: ['packages/cluster/src/metrics/{http,node-report,exposition}.ts'],
    why: 'process metrics and their HTTP listener',
  },
  {
    files: [
      'packages/cluster/src/provision/{passwords,journal,control,*-main,supervisor/*,upgrade/*}.ts',
    ],
    why: 'the supervisor process, its journal and its control socket',
  },
  { files: ['packages/cluster/src/clients/process-socket.ts'], why: 'KafkaJS needs Node streams' },
  {
    files: [
      'packages/cli/src/**',
      'scripts/**',
      'bench/**',
      'test/**',
      'examples/**',
      '*.config.ts',
    ],
    why: 'programs and tools',
  },
]

/** Node's modules that are data types, not the world; pure code does without them all the same. */
const dataModules = ['node:buffer']

const lmdbImporters = ['packages/broker/src/storage/engine/lmdb-environment.ts']

interface Import {
  readonly specifier: string
  readonly line: number
}

/** Every import, export from, dynamic import and require with a plain string. */
export function importsOf(file: SourceFile): Import[] {
  const imports: Import[] = []
  for (const { start, text } of file.strings) {
    const before = file.code.slice(Math.max(0, start - 200), start)
    if (!/\b(?:from|import)\s*$|\b(?:import|require)(?:\.resolve)?\s*\(\s*$/.test(before)) continue
    imports.push({ specifier: text, line: lineAt(file.text, start) })
  }
  return imports
}

/** The imports of one file that are against the order; `path` is relative to the repository. */
export function layerProblems(path: string, text: string): Problem[] {
  const problems: Problem[] = []
  for (const { specifier, line } of importsOf(sourceFile(path, text))) {
    const message =
      problemWithPackage(path, specifier) ??
      problemWithPurity(path, specifier) ??
      problemWithBrokerOrder(path, specifier) ??
      problemWithWorld(path, specifier)
    if (message !== undefined) problems.push({ path, line, message })
  }
  return problems
}

/** Between packages, and out of them. */
function problemWithPackage(path: string, specifier: string): string | undefined {
  const from = packageOf(path)
  const to = specifier.startsWith('.')
    ? packageOf(join(dirname(path), specifier))
    : /^@klamm\/([\w-]+)/.exec(specifier)?.[1]
  if (to === undefined || from === to) return undefined
  if (to === 'test' || to === 'bench' || to.startsWith('examples/')) return `nothing imports ${to}`
  // Scripts, tests and benches stand beside the packages and may use all of them.
  if (from === undefined || from === 'test' || from === 'bench') return undefined
  if (specifier.startsWith('.')) return `${specifier} leaves the package: import it by its name`
  const allowed = from.startsWith('examples/') ? publicPackages : below[from]
  if (allowed === undefined) return `the package ${from} has no place in the order of layers`
  if (allowed.includes(to) || (to === 'sim' && isIn(path, proof))) return undefined
  return `${from} may import ${list(allowed)}, not ${to}`
}

function problemWithPurity(path: string, specifier: string): string | undefined {
  if (!isPure(path) || pureModules.includes(specifier)) return undefined
  const isAllowed = specifier.startsWith('.')
    ? isPure(join(dirname(path), specifier))
    : matchesGlob(path, pureLibraries[specifier] ?? '')
  return isAllowed ? undefined : `pure code must import only pure code, not ${specifier}`
}

function problemWithBrokerOrder(path: string, specifier: string): string | undefined {
  if (!path.startsWith(brokerSource) || !specifier.startsWith('.') || isIn(path, proof)) {
    return undefined
  }
  const [from = '', to = ''] = [path, join(dirname(path), specifier)].map(
    file => file.slice(brokerSource.length).split('/')[0],
  )
  const unlisted = [from, to].find(name => !brokerOrder.includes(name))
  if (unlisted !== undefined) return `add ${unlisted} to brokerOrder in scripts/layers.ts`
  if (brokerOrder.indexOf(to) <= brokerOrder.indexOf(from)) return undefined
  return `${from} must not import ${to}, which is a higher layer of the broker`
}

function problemWithWorld(path: string, specifier: string): string | undefined {
  if (specifier === 'lmdb' && !isIn(path, [...lmdbImporters, ...proof])) {
    return `lmdb is imported only by ${list(lmdbImporters)}`
  }
  if (!specifier.startsWith('node:') || dataModules.includes(specifier)) return undefined
  if (nodeImporters.some(({ files }) => isIn(path, files))) return undefined
  return `${specifier} reaches past Env`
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
  const files = filesBelow(given.length > 0 ? given : ['.'], ['.ts'])
  const problems = files.flatMap(path => layerProblems(path, readFile(path)))
  report('layers', files.length, problems)
}
