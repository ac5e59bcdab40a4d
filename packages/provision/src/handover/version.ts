// Computes a version string for this Klamm installation. The string changes if the code, the
// install path or the Node version changes, because each of these requires restarting the brokers.

import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { releaseVersion } from '@klamm/base/version'

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>
}

/**
 * The installed version, such as `0.1.0+3f2a9c1b`: the release number plus a hash of the code, the
 * install path and the Node version.
 */
export function installedVersion(): string {
  const root = packageOf(fileURLToPath(import.meta.url))
  const hash = createHash('sha256').update(`${process.version} ${root}`)
  for (const place of workspacePackages(root)) {
    for (const path of filesOf(place)) hash.update(path).update(readFileSync(path))
  }
  return `${releaseVersion}+${hash.digest('hex').slice(0, 8)}`
}

/** The package and all that it uses of the workspace. A release bundles them into one package. */
function workspacePackages(root: string): ReadonlySet<string> {
  const places = new Set([realpathSync(root)])
  for (const place of places) {
    for (const name of Object.keys(manifestIn(place).dependencies ?? {})) {
      if (name.startsWith('@klamm/')) places.add(realpathSync(join(place, 'node_modules', name)))
    }
  }
  return places
}

function packageOf(path: string): string {
  const directory = dirname(path)
  return existsSync(join(directory, 'package.json')) ? directory : packageOf(directory)
}

function manifestIn(root: string): Manifest {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest
}

/** The files to hash: production code and package.json, which lists the dependencies. */
function filesOf(root: string): readonly string[] {
  const source = join(root, 'src')
  const sources = existsSync(source) ? readdirSync(source, { recursive: true }) : []
  const paths = [
    ...readdirSync(root).filter(name => name === 'package.json' || name.endsWith('.js')),
    ...sources.map(path => `src/${path}`).filter(path => /\.[jt]s$/.test(path)),
  ]
  const isTest = (path: string) => /\.(?:test|fuzz|bench)\.|\btesting\b/.test(path)
  return paths
    .filter(path => !isTest(path))
    .sort()
    .map(path => join(root, path))
}
