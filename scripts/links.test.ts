// Checks that the links and file paths in the documentation are not broken.

import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { healthCodes } from '../packages/protocol/src/health-codes.ts'
import { filesBelow, readFile, repositoryRoot } from './repository.ts'

const pages = filesBelow(['.'], ['.md'])

function prose(page: string): string {
  return readFile(page).replaceAll(/^```[\s\S]*?^```/gm, '')
}

function anchorsOf(page: string): string[] {
  const text = prose(page)
  const ids = [...text.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id)
  const headings = [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  )
  return [...headings, ...ids]
}

test('every relative link points to an existing file and heading', () => {
  const links = pages.flatMap(page =>
    [...prose(page).matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)].map(([, link = '']) => ({ page, link })),
  )
  expect(links.length).toBeGreaterThan(100)
  const anchors = new Map(pages.map(page => [page, new Set(anchorsOf(page))]))
  const broken = links.filter(({ page, link }) => {
    const [path = '', anchor] = link.split('#')
    const target = path === '' ? page : join(dirname(page), path)
    if (!existsSync(join(repositoryRoot, target))) return true
    return anchor !== undefined && anchors.get(target)?.has(anchor) !== true
  })
  expect(broken).toEqual([])
})

test('every alert links to a section of the runbook', () => {
  const page = 'docs/operate/runbook.md'
  const alerts = readFile('docs/observability/alerts.yaml')
  const links = [...alerts.matchAll(/runbook: (.+)/g)].map(([, link = '']) => link)
  expect(links).not.toEqual([])
  expect(links).toHaveLength([...alerts.matchAll(/- alert: /g)].length)
  const sections = anchorsOf(page).map(anchor => `${page}#${anchor}`)
  const resolved = links.flatMap(link =>
    Object.keys(healthCodes).map(anchor => link.replace('{{ $labels.runbook }}', anchor)),
  )
  expect(resolved.filter(link => !sections.includes(link))).toEqual([])
})

test('every source file that a page names exists', () => {
  const sources = filesBelow(['.'], ['.ts']).map(path => `/${path}`)
  const named = pages.flatMap(page =>
    [...prose(page).matchAll(/`(\w[\w./-]*\.ts)`/g)].map(([, file = '']) => ({ page, file })),
  )
  expect(named.length).toBeGreaterThan(50)
  const missing = named.filter(({ file }) => !sources.some(path => path.endsWith(`/${file}`)))
  expect(missing).toEqual([])
})

const maxDiagramColumns = 83
const designFolder = 'docs/internals/design'
const designPages = pages.filter(
  page => dirname(page) === designFolder && basename(page) !== 'README.md',
)

test('the index of the design lists every page under its title', () => {
  const entries = designPages.map(
    page => `[${readFile(page).split('\n')[0]?.slice('# '.length)}](${basename(page)})`,
  )
  expect(entries.length).toBeGreaterThan(10)
  const index = readFile(`${designFolder}/README.md`)
  expect(entries.filter(entry => !index.includes(entry))).toEqual([])
})

test('every design page has rejected alternatives, and diagrams that fit the site', () => {
  const faulty = designPages.filter(page => {
    const diagrams = [...readFile(page).matchAll(/^```text\n([\s\S]*?)^```/gm)]
    const widths = diagrams.flatMap(([, text = '']) => text.split('\n').map(line => line.length))
    const hasAlternatives = anchorsOf(page).includes('rejected-alternatives')
    return diagrams.length === 0 || Math.max(...widths) > maxDiagramColumns || !hasAlternatives
  })
  expect(faulty).toEqual([])
})

test('every page and section that a message, a comment or a deployment file names exists', () => {
  const files = filesBelow(['.'], ['.ts', '.tsx', '.cjs', '.yaml', '.service']).filter(
    // It breaks a link on purpose.
    file => basename(file) !== 'site.test.ts',
  )
  const named = files.flatMap(file =>
    [...readFile(file).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(
      ([, page = '', anchor]) => ({ file, page, anchor }),
    ),
  )
  const toDesign = named.filter(({ page, anchor }) => designPages.includes(page) && anchor)
  expect(toDesign.length).toBeGreaterThan(50)
  const broken = named.filter(
    ({ page, anchor }) =>
      !pages.includes(page) || (anchor !== undefined && !anchorsOf(page).includes(anchor)),
  )
  expect(broken).toEqual([])
})
