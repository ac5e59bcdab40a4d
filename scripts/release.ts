// The klamm command as one package that npm installs on any host that has Node. Few large files in
// place of a thousand small ones: a broker starts with a third of the work, and needs a third less
// memory. What V8 compiles meanwhile is kept for the next start, see compiled-code.ts.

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

/** What processes and threads begin with, each by a file of that name. */
const programs = {
  klamm: 'packages/cli/src/main.ts',
  'thread-main': 'packages/cluster/src/launch/thread-main.ts',
  'process-main': 'packages/cluster/src/launch/process-main.ts',
  'supervisor-main': 'packages/cluster/src/provision/supervisor-main.ts',
}
/** What else is loaded by its path. */
const modules = {
  client: 'packages/client/src/index.ts',
  cleaner: 'packages/broker/src/compaction/cleaner.ts',
  'record-tasks': 'packages/broker/src/records/record-tasks.ts',
  'compiled-code': 'packages/base/src/node/compiled-code.ts',
}
/** They have native code, or start threads from files of their own: npm installs them. */
const external = ['@node-rs/crc32', 'lz4-napi', 'piscina', 'snappy']
/** Of lmdb only the native code is taken from there, see `nativeCode`. */
const installed = [...external, 'lmdb']

/**
 * lmdb and the two versions of msgpackr are in the bundle, where their compiled code is kept: as
 * packages they were a quarter of what a broker takes to load.
 */
const nativeCode: Plugin = {
  name: 'native code',
  // Optional, and takes longer to find than it saves on the few strings of metadata.
  resolveId: name => (name === 'msgpackr-extract' ? '\0nothing' : undefined),
  load: id => (id === '\0nothing' ? 'module.exports = undefined' : undefined),
  transform(code, id) {
    if (!/[\\/]lmdb[\\/]native\.js$/.test(id)) return undefined
    const here = 'fileURLToPath(import.meta.url)'
    if (!code.includes(here)) throw new Error('lmdb has another way to find its native code')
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

/** The same as a host has it, below `prefix`. Resolves with the path of the command. */
export async function installRelease(prefix: string): Promise<string> {
  npm('install', await buildRelease(), '--prefix', prefix, '--prefer-offline', '--no-save')
  return join(prefix, 'node_modules', 'klamm', 'klamm.js')
}

function npm(...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync('npm', [...args, '--silent'], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`npm ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

/** Resolves with the files that it is made of. */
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
    // Compiled code is kept of scripts, not of ES modules.
    format: 'cjs',
    // Each start reads them, and each broker keeps them in memory.
    comments: { legal: true, annotation: false, jsdoc: false },
    // As it is in ES modules.
    strict: true,
    // Such a script has no `import()` for libraries.
    dynamicImportInCjs: false,
    // It calls `eval`, which would keep V8 from knowing the variables of whatever shares its file.
    codeSplitting: { groups: [{ name: 'ordered-binary', test: /ordered-binary/ }] },
    // Side by side: who starts a thread looks for its file beside its own.
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  })
  const chunks = output.filter(file => file.type === 'chunk')
  for (const { fileName, code } of chunks) writeFileSync(join(directory, fileName), plain(code))
  for (const name of names) {
    const start = `require('./compiled-code.js').start(require.resolve('./${bodyOf(name)}.js'))`
    writeFileSync(join(directory, `${name}.js`), `#!/usr/bin/env node\n${start}\n`)
  }
  return chunks.flatMap(({ moduleIds }) => moduleIds)
}

function bodyOf(program: string): string {
  return `${program}-body`
}

/** The same as V8 likes it best. */
function plain(code: string): string {
  const names = new Set(Array.from(code.matchAll(constant), ([, name]) => name))
  return (
    code
      .replace(/^#!.*\n/, '')
      // What never changes need not be asked for by a function, each time another file uses it.
      .replace(getter, (whole, exported: string, name: string) =>
        names.has(name) ? `exports.${exported} = ${name};` : whole,
      )
      // Strings with other characters than those of ASCII take twice the memory.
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
    for (const [name, its] of Object.entries(manifestIn(path).dependencies ?? {})) {
      versions.set(name, its)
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

/** The licenses of others want to be where their code is. */
function notices(files: readonly string[]): string {
  const theirs = new Set<string>()
  for (const file of files) {
    const [root] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file) ?? []
    if (root !== undefined) theirs.add(root)
  }
  const texts = [...theirs].map(root => {
    const { name, version, license } = JSON.parse(
      readFileSync(join(root, 'package.json'), 'utf8'),
    ) as Manifest
    const [text] = globSync('{LICENSE,LICENCE,license}*', { cwd: root })
    const words = text === undefined ? license : readFileSync(join(root, text), 'utf8').trim()
    return `${name} ${version}\n\n${words}\n`
  })
  return texts.sort().join(`\n${'-'.repeat(80)}\n\n`)
}

// `node scripts/release.ts DIRECTORY` installs it there, and prints the path of the command.
const [, program, prefix] = process.argv
if (program === import.meta.filename) console.log(await installRelease(prefix ?? releases))
