// Collects the licenses of bundled third-party packages, which must ship with their code.

import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Manifest } from './entries.ts'

/** The license texts of the packages that `files` belong to. */
export function notices(files: readonly string[]): string {
  const packageRoots = new Set<string>()
  for (const file of files) {
    const [root] = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file) ?? []
    if (root !== undefined) packageRoots.add(root)
  }
  const texts = [...packageRoots].map(root => {
    const { name, version, license } = JSON.parse(
      readFileSync(join(root, 'package.json'), 'utf8'),
    ) as Manifest
    const [text] = globSync('{LICENSE,LICENCE,license}*', { cwd: root })
    const words =
      text === undefined
        ? [license, ...copyrightHeaders(files.filter(file => file.startsWith(`${root}/`)))].join(
            '\n\n',
          )
        : readFileSync(join(root, text), 'utf8').trim()
    return `${name} ${version}\n\n${words}\n`
  })
  return texts.sort().join(`\n${'-'.repeat(80)}\n\n`)
}

/** A package without a license file may have its notices at the top of its sources. */
function copyrightHeaders(files: readonly string[]): Set<string> {
  const headers = files
    .filter(file => existsSync(file))
    .flatMap(file => /^\/\/ Copyright .*(?:\n\/\/.*)*/m.exec(readFileSync(file, 'utf8'))?.[0] ?? [])
  return new Set(headers.map(header => header.replace(/^\/\/ ?/gm, '')).sort())
}
