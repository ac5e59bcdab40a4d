// Bundles the klamm command into one npm package. A few large files replace a thousand small ones,
// so a broker starts with a third of the work and needs a third less memory. V8's code cache is
// saved for the next start; see compiled-code.ts.

import { spawnSync } from 'node:child_process'
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { withPlainMembers } from './plain-members.ts'
import { readFile, repositoryRoot } from './repository.ts'

interface Manifest {
  readonly name: string
  readonly version: string
  readonly license: string
  readonly engines: { readonly node: string }
  readonly dependencies?: Readonly<Record<string, string>>
}

/** Entry points of processes and threads, by output file name. */
const programs = {
  klamm: 'packages/cli/src/main.ts',
  'thread-main': 'packages/cluster/src/launch/thread-main.ts',
  'process-main': 'packages/cluster/src/launch/process-main.ts',
  'supervisor-main': 'packages/cluster/src/provision/supervisor-main.ts',
}
/** Other modules that are loaded by path. */
const modules = {
  client: 'packages/client/src/index.ts',
  cleaner: 'packages/broker/src/compaction/cleaner.ts',
  'record-tasks': 'packages/broker/src/records/record-tasks.ts',
  'compiled-code': 'packages/base/src/node/compiled-code.ts',
}
/** Not bundled, because they contain native code or start threads from their own files. */
const external = ['@node-rs/crc32', 'lz4-napi', 'piscina', 'snappy']
/** The release's dependencies. lmdb is installed only for its native addon; see `nativeCode`. */
const installed = [...external, 'lmdb']

/**
 * Bundles lmdb and both versions of msgpackr so that the code cache covers them. As separate
 * packages they account for a quarter of a broker's load time.
 */
const nativeCode: Plugin = {
  name: 'native code',
  // This optional addon takes longer to load than it saves on the few strings in metadata.
  resolveId: name => (name === 'msgpackr-extract' ? '\0nothing' : undefined),
  load: id => (id === '\0nothing' ? 'module.exports = undefined' : undefined),
  transform(code, id) {
    if (!/[\\/]lmdb[\\/]native\.js$/.test(id)) return undefined
    const here = 'fileURLToPath(import.meta.url)'
    if (!code.includes(here)) {
      throw new Error(
        `cannot bundle lmdb: ${id} does not contain ${here}; update the nativeCode plugin`,
      )
    }
    const there = "createRequire(import.meta.url).resolve('lmdb')"
    return `import { createRequire } from 'node:module'\n${code.replace(here, there)}`
  },
}

const plainMembers: Plugin = {
  name: 'plain members',
  transform: (code, id) => withPlainMembers(relative(repositoryRoot, id), code),
}

const releases = join(repositoryRoot, 'dist')
const directory = join(releases, 'klamm')

/** Resolves with the path of the package, `dist/klamm-VERSION.tgz`. */
export async function buildRelease(): Promise<string> {
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'THIRD-PARTY.txt'), notices(await bundle()))
  writeFileSync(join(directory, 'LICENSE'), readFile('LICENSE'))
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify(manifest(), undefined, 2)}\n`)
  return join(releases, npm('pack', directory, '--pack-destination', releases))
}

/** Builds the release and installs it under `prefix`. Resolves with the path of the command. */
export async function installRelease(prefix: string): Promise<string> {
  npm('install', await buildRelease(), '--prefix', prefix, '--prefer-offline', '--no-save')
  return join(prefix, 'node_modules', 'klamm', 'klamm.js')
}

function npm(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync('npm', [...args, '--silent'], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`npm ${args.join(' ')} failed: ${stdout}${stderr}`)
  return stdout.trim()
}

/** Writes the bundle. Resolves with the paths of the bundled source files. */
async function bundle(): Promise<string[]> {
  const names = Object.keys(programs)
  const inputs = Object.entries(programs).map(([name, path]) => [bodyOf(name), path])
  await using build = await rolldown({
    cwd: repositoryRoot,
    input: { ...Object.fromEntries(inputs), ...modules },
    external,
    plugins: [nativeCode, plainMembers],
    // See `codeSplitting`.
    checks: { eval: false },
    platform: 'node',
  })
  const { output } = await build.generate({
    // The code cache is used for scripts, not for ES modules.
    format: 'cjs',
    // Comments would be read at every start and stay in each broker's memory.
    comments: { legal: true, annotation: false, jsdoc: false },
    // The sources are ES modules, which run in strict mode.
    strict: true,
    // A script run from the code cache cannot load libraries with `import()`.
    dynamicImportInCjs: false,
    // ordered-binary calls `eval`, which stops V8 from optimizing variable access in its chunk.
    codeSplitting: { groups: [{ name: 'ordered-binary', test: /ordered-binary/ }] },
    // One flat directory: a module that starts a thread expects the entry file next to its own.
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  })
  const chunks = output.filter(file => file.type === 'chunk')
  for (const { fileName, code } of chunks) writeFileSync(join(directory, fileName), optimize(code))
  for (const name of names) {
    const start = `require('./compiled-code.js').start(require.resolve('./${bodyOf(name)}.js'))`
    writeFileSync(join(directory, `${name}.js`), `#!/usr/bin/env node\n${start}\n`)
  }
  return chunks.flatMap(({ moduleIds }) => moduleIds)
}

function bodyOf(program: string): string {
  return `${program}-body`
}

/** Rewrites a chunk so that V8 runs it faster and with less memory. */
function optimize(code: string): string {
  const names = new Set(Array.from(code.matchAll(constant), ([, name]) => name))
  return (
    code
      .replace(/^#!.*\n/, '')
      // Export constants as plain properties, which avoids a getter call on each access.
      .replace(getter, (whole, exported: string, name: string) =>
        names.has(name) ? `exports.${exported} = ${name};` : whole,
      )
      // V8 may store source text with non-ASCII characters at two bytes per character.
      .replace(/[^\0-\x7f]/g, c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`)
  )
}

const constant = /^(?:const|class|(?:async )?function\*?|var(?= [\w$]+ = class\b)) ([\w$]+)/gm

const getter =
  /Object\.defineProperty\(exports, "(\w+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);/g

function manifest(): object {
  const { version, license, engines } = manifestIn('packages/cli')
  const versions = new Map<string, string>()
  for (const path of globSync('packages/*', { cwd: repositoryRoot })) {
    for (const [name, range] of Object.entries(manifestIn(path).dependencies ?? {})) {
      versions.set(name, range)
    }
  }
  return {
    name: 'klamm',
    version,
    description: 'Kafka-compatible broker clusters in Node.js',
    license,
    engines,
    bin: { klamm: 'klamm.js' },
    imports: { '#client': './client.js' },
    dependencies: Object.fromEntries(installed.map(name => [name, versions.get(name)])),
  }
}

function manifestIn(path: string): Manifest {
  return JSON.parse(readFile(join(path, 'package.json'))) as Manifest
}

/** Collects the licenses of bundled third-party packages, which must ship with their code. */
function notices(files: readonly string[]): string {
  const packageRoots = new Set<string>()
  for (const file of files) {
    const [root] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file) ?? []
    if (root !== undefined) packageRoots.add(root)
  }
  const texts = [...packageRoots].map(root => {
    const { name, version, license } = JSON.parse(
      readFileSync(join(root, 'package.json'), 'utf8'),
    ) as Manifest
    const [text] = globSync('{LICENSE,LICENCE,license}*', { cwd: root })
    const words = text === undefined ? license : readFileSync(join(root, text), 'utf8').trim()
    return `${name} ${version}\n\n${words}\n`
  })
  return texts.sort().join(`\n${'-'.repeat(80)}\n\n`)
}

// `node scripts/release.ts DIRECTORY` installs the release there and prints the command's path.
const [, program, prefix] = process.argv
if (program === import.meta.filename) console.log(await installRelease(prefix ?? releases))
