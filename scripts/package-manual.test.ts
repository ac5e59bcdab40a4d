// Tests the README and the manual that the package has.

import { posix } from 'node:path'
import { expect, test } from 'vitest'
import { manualFiles } from './package/manual.ts'
import { filesBelow, readFile } from './repository.ts'

const files = manualFiles()
const pages = [...files].filter(([path]) => path.endsWith('.md'))
const fenced = /^ *```[\s\S]*?^ *```/gm

test('every relative link leads to a file of the package', () => {
  const targets = pages.flatMap(([page, text]) =>
    [...`${text}`.replaceAll(fenced, '').matchAll(/\]\((?!\w+:)([^)\s#]+)/g)].map(
      ([, link = '']) => ({ page, target: posix.join(posix.dirname(page), link) }),
    ),
  )
  expect(targets).toContainEqual({ page: 'README.md', target: 'docs/queues/jobs.md' })
  expect(targets.filter(({ target }) => !files.has(target))).toEqual([])
})

test('a link to a file that is only in the repository names its path', () => {
  expect(files.get('README.md')).toContain('architecture (`ARCHITECTURE.md` in the repository)')
})

test('programs and headings are unchanged', () => {
  const kept = new RegExp(`${fenced.source}|^#+ .*`, 'gm')
  for (const [page, text] of pages) {
    expect(`${text}`.match(kept), page).toEqual(readFile(page).match(kept))
  }
})

test('the package has every page that a message or a help text names', () => {
  const sources = filesBelow(['packages'], ['.ts']).filter(path => !path.endsWith('.test.ts'))
  const named = sources.flatMap(path => readFile(path).match(/(?<=see )docs\/[\w/-]+\.md/g) ?? [])
  const forUsers = named.filter(page => !page.startsWith('docs/internals/'))
  expect(forUsers).toContain('docs/run/several-machines.md')
  expect(forUsers.filter(page => !files.has(page))).toEqual([])
})
