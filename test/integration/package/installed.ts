// The built packages, and an application outside the checkout that has installed them. Test files
// in different processes share both, and so do later runs until a source file changes.

import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import { tryLockExclusive } from '@klamm/base/node'
import type { Release } from '../../../scripts/release.ts'
import { filesBelow, readFile, repositoryRoot } from '../../../scripts/repository.ts'

const execute = promisify(execFile)
const cache = join(repositoryRoot, 'node_modules', '.cache', 'klamm-package')

/** Taken once, so that an edit during a run does not start another build. */
const hashOfSources = sourceHash()

/** For the hook that first needs the packages, and may have to build and install them. */
export const buildTimeoutMs = 600_000

/** The paths of the tarballs that `npm run build` makes. */
export async function builtPackages(): Promise<Release> {
  const directory = await once('build', hashOfSources, async output => {
    // In a process of its own, because the bundler keeps hundreds of MB.
    const script = new URL('../../../scripts/release.ts', import.meta.url)
    const program = `const { buildRelease } = await import(${JSON.stringify(script)})
      console.log(JSON.stringify(await buildRelease(${JSON.stringify(output)})))`
    const { stdout } = await execute(process.execPath, ['--input-type=module', '-e', program])
    writeFileSync(join(output, 'release.json'), stdout)
  })
  return JSON.parse(readFileSync(join(directory, 'release.json'), 'utf8')) as Release
}

/**
 * A directory whose node_modules has `klamm` and its aliases, installed by npm. It is shared: put
 * files in a new subdirectory.
 */
export async function installedApplication(): Promise<string> {
  const { klamm, aliases } = await builtPackages()
  const packages = [klamm, ...aliases, '@types/node@20.19.43', '@opentelemetry/api@1.10.0']
  return await once('application', packages.join(), directory => npmInstall(directory, packages))
}

/**
 * Makes programs in `directory` import the installed packages, which start several times faster
 * than the source. Their other imports resolve in the directories above, as before.
 */
export async function linkInstalledPackages(directory: string): Promise<void> {
  const modules = join(await installedApplication(), 'node_modules')
  mkdirSync(join(directory, 'node_modules'), { recursive: true })
  for (const name of ['klamm', '@klamm']) {
    symlinkSync(join(modules, name), join(directory, 'node_modules', name))
  }
}

/** The path of the installed `klamm` command. */
export async function installedCommand(): Promise<string> {
  return join(await installedApplication(), 'node_modules', 'klamm', 'klamm.js')
}

/**
 * Installs a tool that is too large for the lockfile, from npm's configured registry. Resolves with
 * the package's directory.
 */
export async function tool(name: string, version: string): Promise<string> {
  const key = `${name.replace(/\W/g, '-')}-${version}`
  const directory = await once(key, '', place => npmInstall(place, [`${name}@${version}`]))
  return join(directory, 'node_modules', name)
}

export async function npmInstall(directory: string, packages: readonly string[]): Promise<void> {
  writeFileSync(join(directory, 'package.json'), '{ "private": true }\n')
  const flags = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error']
  await execute('npm', ['install', '--prefix', directory, ...packages, ...flags])
}

/** Fills a temporary directory, unless another caller has done so for the same `version`. */
async function once(
  name: string,
  version: string,
  fill: (directory: string) => Promise<void>,
): Promise<string> {
  const place = join(cache, name)
  mkdirSync(place, { recursive: true })
  using _lock = await lock(place)
  const record = join(place, 'record.json')
  if (existsSync(record)) {
    const made = JSON.parse(readFileSync(record, 'utf8')) as { version: string; directory: string }
    if (made.version === version && existsSync(join(made.directory, '.done'))) return made.directory
    rmSync(made.directory, { recursive: true, force: true })
  }
  const directory = mkdtempSync(join(tmpdir(), `klamm-package-${name}-`))
  writeFileSync(record, JSON.stringify({ version, directory }))
  await fill(directory)
  writeFileSync(join(directory, '.done'), '')
  return directory
}

async function lock(directory: string): Promise<Disposable> {
  for (;;) {
    const held = tryLockExclusive(directory)
    if (held !== undefined) return held
    await setTimeout(200)
  }
}

function sourceHash(): string {
  const sources = filesBelow(
    ['packages', 'scripts'],
    ['.ts', '.tsx', '.json', '.css', '.html', '.svg'],
  )
  const hash = createHash('sha256')
  for (const path of [...sources, 'package.json', 'pnpm-lock.yaml']) {
    if (!path.endsWith('.test.ts')) hash.update(path).update(readFile(path))
  }
  return hash.digest('hex')
}
