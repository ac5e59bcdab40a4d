// Builds the npm packages (docs/internals/design/runtime.md#the-bundle): `klamm`, and
// `@klamm/client` alone.

import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { buildUi } from '../packages/console/src/server/ui-build.ts'
import { bundle } from './package/bundle.ts'
import { bundleDeclarations, emitDeclarations } from './package/declarations.ts'
import { client, klamm, type Package } from './package/entries.ts'
import { controlApiFile, manifestOf } from './package/manifests.ts'
import { manualFiles } from './package/manual.ts'
import { notices } from './package/notices.ts'
import { readFile } from './repository.ts'

/** The paths of the tarballs. */
export interface Release {
  readonly klamm: string
  readonly client: string
}

/** Builds all packages in `output`, each as a directory and as a tarball. */
export async function buildRelease(output: string): Promise<Release> {
  const emitted = emptyDirectory(join(output, 'declarations'))
  emitDeclarations(emitted)
  const directories: string[] = []
  for (const built of [klamm, client]) {
    const { directory, exports } = await writeCode(built, output)
    await bundleDeclarations(built, emitted, directory, exports)
    directories.push(directory)
  }
  rmSync(emitted, { recursive: true })
  const [klammTarball = '', clientTarball = ''] = pack(directories, output)
  return { klamm: klammTarball, client: clientTarball }
}

/** Installs `klamm`, without types, under `prefix`. Resolves with the path of the command. */
export async function installRelease(prefix: string): Promise<string> {
  const tarballs = pack([(await writeCode(klamm, prefix)).directory], prefix)
  npm('install', ...tarballs, '--prefix', prefix, '--prefer-offline', '--no-save')
  return join(prefix, 'node_modules', 'klamm', 'klamm.js')
}

/** Writes `klamm`, without types or dependencies, to a node_modules directory. */
export async function writeModules(modules: string): Promise<void> {
  await writeCode(klamm, modules)
}

/** Writes everything but the declarations. Resolves with the directory and each entry's exports. */
async function writeCode(built: Package, output: string) {
  const directory = emptyDirectory(join(output, built.name.replace('@', '').replace('/', '-')))
  const chunks = await bundle(built, directory)
  const sources = chunks.flatMap(({ moduleIds }) => moduleIds)
  if (built === klamm) {
    sources.push(...(await writeConsoleUi(directory)))
    writeFileSync(join(directory, controlApiFile), readFile(`docs/reference/${controlApiFile}`))
    writeManual(directory)
  }
  writeFileSync(join(directory, 'THIRD-PARTY.txt'), notices(sources))
  writeFileSync(join(directory, 'LICENSE'), readFile('LICENSE'))
  writeManifest(directory, manifestOf(built))
  const entries = chunks.filter(({ isEntry }) => isEntry)
  return { directory, exports: new Map(entries.map(({ name, exports }) => [name, exports])) }
}

/** Writes the files that the console serves. Resolves with the paths of their sources. */
async function writeConsoleUi(directory: string): Promise<readonly string[]> {
  const { files, sources } = await buildUi()
  const target = emptyDirectory(join(directory, 'console-ui'))
  for (const [name, text] of files) writeFileSync(join(target, name), text)
  return sources
}

function writeManual(directory: string): void {
  for (const [path, contents] of manualFiles()) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), contents)
  }
}

function writeManifest(directory: string, manifest: object): void {
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`)
}

function emptyDirectory(path: string): string {
  rmSync(path, { recursive: true, force: true })
  mkdirSync(path, { recursive: true })
  return resolve(path)
}

function pack(directories: readonly string[], output: string): string[] {
  const names = npm('pack', ...directories, '--pack-destination', output).split('\n')
  return names.map(name => resolve(output, name))
}

/** Returns npm's standard output. */
function npm(...args: readonly string[]): string {
  const quiet = ['--loglevel=error', '--no-audit', '--no-fund', '--no-update-notifier']
  const { status, stdout, stderr } = spawnSync('npm', [...args, ...quiet], { encoding: 'utf8' })
  if (status !== 0) throw new Error(`npm ${args.join(' ')} failed: ${stdout}${stderr}`)
  return stdout.trim()
}

// `node scripts/release.ts DIRECTORY` installs the release there and prints the command's path.
if (import.meta.main) console.log(await installRelease(process.argv[2] ?? 'dist/installed'))
