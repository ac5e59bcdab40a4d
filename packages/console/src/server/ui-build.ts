// Builds the console's UI from packages/console/ui. This runs only in a source checkout: on the
// first request for the page, and in `npm run build`.

import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'rolldown'

export interface BuiltUi {
  /** The text of each file, by name. */
  readonly files: ReadonlyMap<string, string>
  /** The paths of the bundled modules, for the license notices. */
  readonly sources: readonly string[]
}

const root = fileURLToPath(new URL('../../ui', import.meta.url))

export async function buildUi(): Promise<BuiltUi> {
  const { output } = await build({
    cwd: root,
    input: 'main.tsx',
    platform: 'browser',
    tsconfig: join(root, 'tsconfig.json'),
    write: false,
    output: { format: 'esm', minify: true },
  })
  const [script] = output
  // The names of the style sheets start with a number, which is their place in the cascade.
  const styles = [
    createRequire(import.meta.url).resolve('uplot/dist/uPlot.min.css'),
    ...readdirSync(join(root, 'styles'))
      .sort()
      .map(name => join(root, 'styles', name)),
  ]
  const read = (path: string): string => readFileSync(path, 'utf8')
  const files = new Map([
    ['index.html', read(join(root, 'index.html'))],
    ['icon.svg', read(join(root, 'icon.svg'))],
    ['app.css', styles.map(read).join('\n')],
    ['app.js', script.code],
  ])
  return { files, sources: script.moduleIds }
}
