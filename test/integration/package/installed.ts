// The built packages, and an application outside the checkout that has installed them. Test files
// in different processes share both, and so do later runs until a source file changes.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { manifestIn } from '../../../scripts/package/entries.ts'
import type { Release } from '../../../scripts/release.ts'
import { cachedDirectory, callReleaseScript, hashOfSources } from './cached-directory.ts'

/**
 * The timeout of the first hook that needs the packages, which may have to build and install them.
 */
export const buildTimeoutMs = 600_000

/** The paths of the tarballs that `npm run build` makes. */
export async function builtPackages(): Promise<Release> {
  const directory = await cachedDirectory('build', hashOfSources, async output => {
    writeFileSync(join(output, 'release.json'), await callReleaseScript('buildRelease', output))
  })
  return JSON.parse(readFileSync(join(directory, 'release.json'), 'utf8')) as Release
}

/**
 * A directory whose node_modules has `klamm`, installed by npm. It is shared: put files in a new
 * subdirectory.
 */
export async function installedApplication(): Promise<string> {
  const { klamm } = await builtPackages()
  const packages = [klamm, '@types/node@26.6.13', '@opentelemetry/api@1.10.0']
  return await cachedDirectory('application', packages.join(), directory =>
    npmInstall(directory, packages),
  )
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
  const directory = await cachedDirectory(key, '', place => pnpmAdd(place, [`${name}@${version}`]))
  return join(directory, 'node_modules', name)
}

/** pnpm unpacks large packages with a fraction of the CPU time that npm needs. */
export async function pnpmAdd(cwd: string, packages: readonly string[]): Promise<void> {
  writeFileSync(join(cwd, 'package.json'), '{ "private": true }\n')
  const args = ['add', ...packages, '--prefer-offline', '--ignore-scripts']
  await execute(await pnpmCommand(), args, { cwd })
}

let pnpmPath: string | undefined

/** The path of the project's pnpm. It is looked up once, because npx is slower than pnpm itself. */
export async function pnpmCommand(): Promise<string> {
  const args = ['-y', '--prefer-offline', '-p', `${manifestIn('.').packageManager}`]
  pnpmPath ??= (await execute('npx', [...args, '-c', 'command -v pnpm'])).stdout.trim()
  return pnpmPath
}

export async function npmInstall(directory: string, packages: readonly string[]): Promise<void> {
  writeFileSync(join(directory, 'package.json'), '{ "private": true }\n')
  const flags = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error']
  await execute('npm', ['install', '--prefix', directory, ...packages, ...flags])
}
