// Libraries that most programs never call. Each has a file of its own in the bundle, which is
// loaded at the first use of one of its exports. The source imports them like any other module.

import type { Plugin } from 'rolldown'

const libraries = ['@exodus/bytes', 're2js', 'yaml']

export const lazyGroups = [
  ...libraries.map(name => ({
    name: `lazy-${name.replace('@', '').replace('/', '-')}`,
    test: new RegExp(`[\\\\/]node_modules[\\\\/]${name}[\\\\/]`),
  })),
  // A CommonJS library runs when its importer loads, so here the importer is what is deferred.
  { name: 'lazy-certificate-subject', test: /[\\/]certificate-subject\.ts$/ },
]

/** The bundler runs a CommonJS library when its importer loads, so yaml's ES modules are used. */
export const yamlModules: Plugin = {
  name: "yaml's ES modules",
  resolveId: {
    filter: { id: /^yaml$/ },
    async handler(_id, importer) {
      const manifest = await this.resolve('yaml/package.json', importer)
      return manifest?.id.replace(/package\.json$/, 'browser/index.js')
    },
  },
}

/** Defers a chunk's `require` calls for those files. No line moves. */
export function withLazyLibraries(code: string): string {
  return code
    .replace(
      /^const ([\w$]+) = (require\("\.\/lazy-[^"]+"\));$/gm,
      'let $1 = new Proxy({}, { get: (_, name) => ($1 = $2)[name] });',
    )
    .replace(/^require\("\.\/lazy-[^"]+"\);$/gm, '')
}
