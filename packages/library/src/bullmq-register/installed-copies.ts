// Finds the copies of BullMQ that a program can load: in the `node_modules` above it, in those of
// their packages, and behind the links of pnpm and of workspaces.

import { type Dirent, existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'

interface Copy {
  readonly directory: string
  readonly version: string
}

/** `starts` are files or directories, which need not exist. Each directory is read once. */
export function installedCopies(starts: readonly (string | undefined)[]): Copy[] {
  const copies: Copy[] = []
  const global = (process.env.NODE_PATH ?? '').split(delimiter).filter(Boolean).flatMap(packagesIn)
  const directories = new Set([...starts.flatMap(each => (each ? realPath(each) : [])), ...global])
  // The loop also visits what it adds.
  for (const directory of directories) {
    const version = bullmqVersionIn(directory)
    if (version !== undefined) copies.push({ directory, version })
    directories.add(dirname(directory))
    for (const each of packagesIn(join(directory, 'node_modules'))) directories.add(each)
  }
  return copies
}

/** The name of the directory says nothing, because npm can install a package under an alias. */
function bullmqVersionIn(directory: string): string | undefined {
  const files = ['dist/cjs/classes/queue-base.js', 'package.json']
  if (!files.every(file => existsSync(join(directory, file)))) return undefined
  const { name, version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))
  return name === 'bullmq' ? `${version}` : undefined
}

function packagesIn(modules: string): string[] {
  if (!existsSync(modules)) return []
  const real = realPath(modules)
  return entriesOf(real).flatMap(entry => {
    const path = join(real, entry.name)
    if (entry.name.startsWith('.')) return []
    if (entry.name.startsWith('@')) return packagesIn(path)
    return entry.isSymbolicLink() ? realPath(path) : path
  })
}

function entriesOf(directory: string): Dirent[] {
  try {
    return readdirSync(directory, { withFileTypes: true })
  } catch {
    return [] // It is a file, or another user's.
  }
}

function realPath(path: string): string {
  try {
    return realpathSync.native(path)
  } catch {
    return resolve(path) // A broken link, or a script without its extension.
  }
}
