// The table of measured figures in the repository's README, which is made from the stored results.

import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { headlinesOf } from './headlines.ts'

/** Results that are written here are published. */
export const publishedDirectory = resolve(import.meta.dirname, '..')

const [begin, end] = ['<!-- measured -->', '<!-- end of measured -->']

/** Does nothing unless `directory` is that of the published results. */
export function updateReadme(directory: string): void {
  if (resolve(directory) !== publishedDirectory) return
  const stored = (name: string) => JSON.parse(readFileSync(resolve(directory, name), 'utf8'))
  const text = headlinesOf(stored('queues.json'), stored('results.json'), versionAt)
  const path = resolve(directory, '../README.md')
  const page = readFileSync(path, 'utf8')
  const [from, to] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`README.md must have the lines ${begin} and ${end}`)
  writeFileSync(path, `${page.slice(0, from)}${begin}\n\n${text}\n\n${page.slice(to)}`)
}

function versionAt(commit: string): string {
  const path = `${commit.replace('-dirty', '')}:package.json`
  return JSON.parse(`${execFileSync('git', ['show', path], { cwd: publishedDirectory })}`).version
}
