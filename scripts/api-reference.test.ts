// The pages in docs/reference/api are generated from the declarations that `klamm` publishes.

import { globSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { temporaryDirectory } from '../packages/base/src/testing/fixture.ts'
import { describeEntries, pageOf } from './api-reference/pages.ts'
import { bundleDeclarations, emitDeclarations } from './package/declarations.ts'
import { klamm } from './package/entries.ts'
import { filesBelow, readFile, repositoryRoot } from './repository.ts'

const entries = Object.keys(klamm.entries)
const directory = temporaryDirectory()
let described: Awaited<ReturnType<typeof describeEntries>>
const valuesOf = new Map<string, string[]>()
const folder = 'docs/reference/api'

beforeAll(async () => {
  for (const [entry, path] of Object.entries(klamm.entries)) {
    valuesOf.set(entry, Object.keys(await import(join(repositoryRoot, path))))
  }
  emitDeclarations(join(directory, 'emitted'))
  await bundleDeclarations(klamm, join(directory, 'emitted'), directory, valuesOf)
  described = await describeEntries(directory, entries)
}, 300_000)

/** An entry point's source begins with "`name`: summary." */
function headOf(entry: string): { name: string; summary: string } {
  const source = readFile(klamm.entries[entry]!).replaceAll('\n//', '')
  const [, name, summary] = /^\/\/ (`.+?`): (.+?)\.\s/.exec(source)!
  return { name: name!, summary: summary! }
}

function textsOf(glob: string): string {
  const files = globSync(glob, { cwd: directory })
  return files.map(file => readFileSync(join(directory, file), 'utf8')).join('')
}

async function expectPage(path: string, title: string, text: string): Promise<void> {
  const note = '<!-- Generated from the code by `npx vitest run scripts/api-reference -u`. -->'
  const page = `# ${title}\n\n${note}\n\n${text.trim()}\n`
  await expect(page).toMatchFileSnapshot(`../${folder}/${path}`)
}

test('every export has a doc comment', () => {
  expect(described.undocumented).toEqual([])
})

test('the types of Node are resolved, and are not shown as any', () => {
  expect([...described.texts.values()].join()).toContain('getAll(name: string): (Buffer')
})

test('every function, class and constant is on a page, and no page is long', () => {
  for (const [entry, values] of valuesOf) {
    const pages = described.pages.filter(page => page.entry === pageOf(entry))
    const names = pages.flatMap(page => page.exports.map(({ name }) => name))
    expect(values.filter(name => !names.includes(name))).toEqual([])
  }
  const long = [...described.texts].filter(([, text]) => text.split('\n').length > 1_500)
  expect(long.map(([path]) => path)).toEqual([])
})

test('every page is up to date', async () => {
  for (const { path, entry, title } of described.pages) {
    const { name } = headOf(entries.find(each => pageOf(each) === entry)!)
    const text = described.texts.get(path)!
    if (title === undefined) await expectPage(path, name, text)
    else await expectPage(path, title, `From [${name}](../${entry}.md).\n\n${text}`)
  }
})

test('the index lists every entry point', async () => {
  const rows = entries.map(entry => {
    const { name, summary } = headOf(entry)
    return `| [${name}](${pageOf(entry)}.md) | ${summary} |`
  })
  const table = ['| entry point | contents |', '|---|---|', ...rows].join('\n')
  await expectPage('README.md', 'API reference', table)
})

test('there is no other page; `-u` removes them', () => {
  const known = ['README.md', ...described.texts.keys()].map(path => `${folder}/${path}`)
  const stale = filesBelow([folder], ['']).filter(path => !known.includes(path))
  if (expect.getState().snapshotState.snapshotUpdateState !== 'all') expect(stale).toEqual([])
  for (const path of stale) rmSync(join(repositoryRoot, path))
})

test('only names that a release has published are @internal, and they stay declared', () => {
  const emitted = textsOf('emitted/**/*.d.ts')
  const internal = emitted.matchAll(
    /@internal\b[\s\S]*?\*\/\s*(?:export \w+ |get |readonly )?\[?(\w+)/g,
  )
  expect([...new Set([...internal].map(([, name]) => name))].sort()).toEqual([
    ...['ClientOwner', 'Defaults', 'JobsIn', 'OwnedClient', 'abortHandlers', 'acquisitionOf'],
    ...['areAny', 'committerFor', 'constructor', 'continueAfterUndo', 'core', 'defaults'],
    ...['history', 'holdFailedReplays', 'own', 'ownerOf', 'replay'],
  ])
  const declared = textsOf('*.d.ts')
  expect(declared).toMatch(/^ +core\(\): ClientCore;$/m)
  expect(declared).toMatch(/^ +own\(resources/m)
  expect(declared).not.toMatch(/@private|\b(?:localAccess|topicRequest)[(<]/)
  expect([...described.texts.values()].join()).not.toMatch(/^#+ (?:core\(|own\(|ClientOwner)/m)
})
