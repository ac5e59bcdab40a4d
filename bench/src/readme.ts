// The tables of measured figures in the repository's README, which a published run rewrites.

import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'

/** Results that are written here are published. */
export const publishedDirectory = resolve(import.meta.dirname, '..')

/** Does nothing unless `directory` is that of the published results. */
export function updateReadme(
  directory: string,
  section: 'clients' | 'queues' | 'service' | 'streams',
  text: string,
): void {
  if (resolve(directory) !== publishedDirectory) return
  const path = resolve(publishedDirectory, '../README.md')
  writeFileSync(path, withSection(readFileSync(path, 'utf8'), section, text))
}

function withSection(page: string, section: string, text: string): string {
  const [begin, end] = [`<!-- measured ${section} -->`, `<!-- end of measured ${section} -->`]
  const [from, to] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`README.md must have the lines ${begin} and ${end}`)
  return `${page.slice(0, from)}${begin}\n\n${text}\n\n${page.slice(to)}`
}
