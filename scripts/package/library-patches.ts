// Changes to the libraries in the bundle. lmdb and msgpackr are bundled so that the
// code cache covers them: as separate packages they take a quarter of a broker's load time.

import type { Plugin } from 'rolldown'

/** State that lmdb and zod share with their other copies. Klamm's copies keep it to themselves. */
const sharedState = /\bglobalThis(?=\)?\.__(?:lmdb|zod)_)/g

export const libraryPatches: Plugin = {
  name: 'library patches',
  resolveId: {
    filter: { id: /^(?:msgpackr|msgpackr-extract|kerberos|supports-color)$/ },
    handler(id, importer) {
      // This optional addon takes longer to load than it saves on the few strings in metadata.
      if (id === 'msgpackr-extract') return '\0nothing'
      // Optional for https-proxy-agent. An application's bundler would try to resolve them.
      if (id === 'kerberos' || id === 'supports-color') return '\0nothing'
      // lmdb needs its own version of msgpackr only to encode values, and Klamm's are binary.
      return /[\\/]lmdb[\\/]index\.js$/.test(importer ?? '') ? '\0no-encoder' : undefined
    },
  },
  load: {
    filter: { id: /^\0no(?:thing|-encoder)$/ },
    handler: id => (id === '\0nothing' ? 'module.exports = undefined' : 'export let Encoder'),
  },
  transform: {
    filter: { id: /[\\/]node_modules[\\/](?:lmdb|zod)[\\/]/ },
    handler(text, id) {
      const code = /[\\/]lmdb[\\/]native\.js$/.test(id) ? withInstalledAddon(text, id) : text
      // No line moves, so the source map stays valid.
      return { code: code.replace(sharedState, '__libraryGlobals'), map: null }
    },
  },
}

/** Makes lmdb look for its native addon in the installed lmdb package. */
function withInstalledAddon(code: string, id: string): string {
  const here = 'fileURLToPath(import.meta.url)'
  if (!code.includes(here)) {
    throw new Error(`cannot bundle lmdb: ${id} does not contain ${here}; update library-patches.ts`)
  }
  const there = "createRequire(import.meta.url).resolve('lmdb')"
  return `import { createRequire } from 'node:module'; ${code.replace(here, there)}`
}
