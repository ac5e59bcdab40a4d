// Recognizes data directories that lose their jobs, or that split a workspace's jobs by accident.

import { existsSync, realpathSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { workspaceRoot } from './development-directory.ts'

/** Tools delete these folders wherever they are. */
const generated = ['.next', '.nuxt', '.output', '.svelte-kit', '.turbo', '.vercel']

/** These are also the names of ordinary folders, so they count only in a package or in `cwd`. */
const usualOutputs = ['dist', 'build', 'out']

/** Throws ConfigError for a directory that a build or a deploy deletes. */
export function checkLasting(given: string, cwd: string): void {
  const path = resolve(cwd, given)
  const remedy =
    'set dataDirectory or KLAMM_BROKER_DATA_DIRECTORY to an absolute path that outlasts deploys, ' +
    'and move any existing data there'
  if (/^~($|[/\\])/.test(given))
    throw new ConfigError(
      `the data directory ${given} is ${path}, because ~ is not expanded: ${remedy}`,
    )
  const real = realpathSync(upFrom(path).find(existsSync) ?? sep)
  const output = [path, real].flatMap(upFrom).find(folder => isOutput(folder, cwd))
  if (output === undefined) return
  throw new ConfigError(
    `the data directory ${path} is inside ${basename(output)}, so the next build or install ` +
      `would delete all jobs: ${remedy}`,
  )
}

const upFrom = (path: string): string[] =>
  path === dirname(path) ? [] : [path, ...upFrom(dirname(path))]

function isOutput(folder: string, cwd: string): boolean {
  const [name, parent] = [basename(folder), dirname(folder)]
  // Tools put whole throwaway projects into node_modules/.cache.
  if (name === 'node_modules') return !cwd.startsWith(join(folder, '.cache') + sep)
  if (!usualOutputs.includes(name)) return generated.includes(name)
  return parent === cwd || existsSync(join(parent, 'package.json'))
}

export function workspaceWarning(given: string, cwd: string): string | undefined {
  const path = resolve(cwd, given)
  if (isAbsolute(given) || !path.startsWith(cwd + sep)) return undefined
  const root = workspaceRoot(cwd)
  if (root === undefined || root === cwd) return undefined
  return (
    `the relative data directory ${given} is ${path}, so the other packages of the workspace ` +
    `${root} do not share it: to share jobs, give all of them the same absolute path`
  )
}
