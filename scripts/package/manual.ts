// The README and the manual as the package has them. A link to a file that is only in the
// repository becomes text with that file's path, so every link that remains resolves.

import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { filesBelow, readFile, repositoryRoot } from '../repository.ts'
import { code } from '../site/pages.ts'

const link = /\[(?<text>(?:`[^`]*`|\\.|[^[\]`\\])*)\]\((?!\w+:|#)(?<path>[^)\s#]+)[^)]*\)/
/** Code comes first, so that what looks like a link inside it is skipped. */
const codeOrLink = new RegExp(`${code.source}|${link.source}`, 'gm')

const readmeNote = `> You are reading the installed package.
> Begin with [your first job](docs/start/first-job.md), or with \`npx klamm --help\`.
> The \`npm\` commands on this page are for a clone of the repository.`

/** The contents by path, which is the same in the package and in the repository. */
export function manualFiles(): ReadonlyMap<string, string | Buffer> {
  const extensions = ['.md', '.json', '.yaml', '.png', '.svg', '.env', '.service']
  const roots = ['README.md', 'CHANGELOG.md', 'SECURITY.md', 'docs', 'deploy']
  const paths = filesBelow(roots, extensions)
  const shipped = new Set(paths.filter(path => !path.startsWith('docs/internals/')))
  const contentsOf = (path: string): string | Buffer => {
    if (!path.endsWith('.md')) return readFileSync(join(repositoryRoot, path))
    const page = withShippedLinks(path, shipped)
    return path === 'README.md' ? page.replace('\n', `\n\n${readmeNote}\n`) : page
  }
  return new Map([...shipped].map(path => [path, contentsOf(path)]))
}

function withShippedLinks(page: string, shipped: ReadonlySet<string>): string {
  return readFile(page).replaceAll(codeOrLink, (found, ...rest) => {
    const { text, path } = rest.at(-1) as Record<string, string | undefined>
    if (text === undefined || path === undefined) return found
    const target = posix.join(posix.dirname(page), path)
    if (shipped.has(target)) return found
    const isNamed = target.endsWith(text.replaceAll('`', ''))
    return isNamed
      ? `\`${target}\` (in the repository)`
      : `${text} (\`${target}\` in the repository)`
  })
}
