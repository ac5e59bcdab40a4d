// Recognizes data directories that lose their jobs, or that split a workspace's jobs by accident.

import { isAbsolute, relative, resolve, sep } from 'node:path'
import { workspaceRoot } from './development-directory.ts'

/** Tools delete these folders wherever they are. */
const generated = ['.next', '.nuxt', '.output', '.svelte-kit', '.turbo', '.vercel', 'node_modules']

/** These are also the names of ordinary folders, so they count only near the working directory. */
const usualOutputs = ['dist', 'build', 'out']

export function directoryWarning(given: string, cwd: string): string | undefined {
  const path = resolve(cwd, given)
  if (/^~($|[/\\])/.test(given))
    return `the data directory ${given} is ${path}, which a deploy may delete: write the full path`
  const near = relative(resolve(cwd, '..'), path).split(sep)
  const output =
    path.split(sep).find(name => generated.includes(name)) ??
    (near[0] === '..' ? undefined : near.find(name => usualOutputs.includes(name)))
  if (output !== undefined) {
    return (
      `the data directory ${path} is inside ${output}, so the next build or install may DELETE ` +
      'ALL JOBS and data: set dataDirectory or KLAMM_BROKER_DATA_DIRECTORY to an absolute path ' +
      'outside it'
    )
  }
  if (isAbsolute(given) || !path.startsWith(cwd + sep)) return undefined
  const root = workspaceRoot(cwd)
  if (root === undefined || root === cwd) return undefined
  return (
    `the relative data directory ${given} is ${path}, so the other packages of the workspace ` +
    `${root} do not share it: to share jobs, give all of them the same absolute path`
  )
}
