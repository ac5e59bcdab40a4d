// The parts of the site that need no generator. test/integration/manual/site.test.ts builds it.

import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryDirectory } from '../packages/base/src/testing/fixture.ts'
import { filesBelow, readFile, repositoryRoot } from './repository.ts'
import { brokenLinks } from './site/built-links.ts'
import { type Item, navigationOf } from './site/navigation.ts'
import { siteOf, urlOf } from './site/pages.ts'

function folderWith(files: Record<string, string>): string {
  const root = temporaryDirectory()
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  return root
}

test("every page and example is in docs/README.md, or in its folder's index", () => {
  const linksOf = (items: readonly Item[] = []): unknown[] =>
    items.flatMap(item => [item.link, ...linksOf(item.items)])
  const links = ['/docs/', ...linksOf(navigationOf(siteOf(repositoryRoot).pages))]
  const pages = filesBelow(['docs', 'examples'], ['.md'])
  const missing = pages.filter(page => !links.includes(urlOf(page.replace('README', 'index'))))
  expect(missing).toEqual([])
})

test('linked files and folders become pages, and code stays as it is', () => {
  const code = '`[a](run.sh)`\n\n```ts\nhandlers[0](app)\n```'
  const { pages, images } = siteOf(
    folderWith({
      'README.md': `[\`app\`](app/) [how](app/README.md#run) ![](a.png) [gone](gone.md) ${code}`,
      'a.png': '',
      'run.sh': '',
      'app/README.md': '# App\n\n[home](../README.md)\n',
      'app/main.ts': '/** ```ts */\nlist[0](main.ts)\n',
      'app/node_modules/other/README.md': '',
    }),
  )
  expect([...images]).toEqual(['a.png'])
  expect(Object.fromEntries(pages)).toEqual({
    'index.md': `[\`app\`](/app/) [how](/app/#run) ![](/a.png) [gone](gone.md) ${code}`,
    'app/index.md':
      '# App\n\n[home](/)\n\n## Files in this folder\n\n- [`main.ts`](/app/main.ts.html)\n',
    'app/main.ts.md': expect.stringContaining('````ts\n/** ```ts */\nlist[0](main.ts)\n````'),
  })
})

test.each([
  ['[a](a.sh "title")', '[a](/a.sh.html "title")'],
  ['[a][name]\n\n[name]: a.sh', '[a][name]\n\n[name]: /a.sh.html'],
  ['One `.\n\n[a](a.sh)\n\nTwo `.', 'One `.\n\n[a](/a.sh.html)\n\nTwo `.'],
  ['[a](.ci)', '[a](/dot-ci/)'],
])('the link in %j leads to a page', (text, rewritten) => {
  const { pages } = siteOf(folderWith({ 'README.md': text, 'a.sh': '', '.ci/run': '' }))
  expect(pages.get('index.md')).toBe(rewritten)
  expect([...pages.keys()].at(-1)).toMatch(/^(?:a\.sh|dot-ci\/run)\.md$/)
})

test("a folder's untracked files are not published", () => {
  const files = { 'deploy/a/klamm.service': '', 'deploy/klamm.env': 'PASSWORD=x' }
  const cwd = folderWith({ 'README.md': '[a](deploy)', ...files })
  execFileSync('git', ['init', '--quiet'], { cwd })
  execFileSync('git', ['add', 'deploy/a'], { cwd })
  expect([...siteOf(cwd).pages.keys()]).toEqual([
    'index.md',
    'deploy/index.md',
    'deploy/a/index.md',
    'deploy/a/klamm.service.md',
  ])
  execFileSync('git', ['rm', '-r', '--cached', '--quiet', 'deploy'], { cwd })
  expect([...siteOf(cwd).pages.keys()]).toEqual(['index.md', 'deploy/index.md'])
})

test('missing pages, missing anchors and resources on other hosts are reported', () => {
  const links = ['/a/#b', './a/index.html', '#top', 'https://example.org/', '/a/#c', './b.html']
  const anchors = links.map(link => `<a href="${link}">`).join('')
  const root = folderWith({
    'index.html': `<h1 id="top">${anchors}<img src="https://example.org/a.png">`,
    'a/index.html': '<h2 id="b">',
  })
  expect(brokenLinks(root)).toEqual([
    '/index.html: no anchor /a/#c',
    '/index.html: no page ./b.html',
    '/index.html: loads https://example.org/a.png',
  ])
})

test('the generator is not installed with the workspace, and no lockfile names a registry', () => {
  expect(readFile('pnpm-lock.yaml')).not.toContain('vitepress')
  const lockfiles = filesBelow(['.'], ['pnpm-lock.yaml'])
  expect(lockfiles).toContain('scripts/site/generator/pnpm-lock.yaml')
  expect(lockfiles.filter(path => /tarball:|registry:/.test(readFile(path)))).toEqual([])
})
