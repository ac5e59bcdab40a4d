// Stands in for a module of a release that users cannot import, and that its test helpers load.

const declarations =
  /^export (?:async |abstract )?(?:function\*?|class|const|let|interface|type) (\w+)/gm
const lists = /^export (?:type |const )?\{([^}]*)\}/gm

/** A module with the same exports, each of which throws when it is touched. */
export function stubOf(source: string): string {
  const declared = [...source.matchAll(declarations)].map(([, name]) => name)
  const listed = [...source.matchAll(lists)].flatMap(
    ([, list = '']) => list.match(/\w+(?=\s*(,|$))/g) ?? [],
  )
  const names = [...new Set([...declared, ...listed])]
  return [
    '// @ts-nocheck',
    ...(source.match(/^export \* from .*/gm) ?? []),
    `const $trap = () => { throw new Error('uses internals') }`,
    'const $stub: any = new Proxy(function () {}, new Proxy({}, { get: () => $trap }))',
    ...names.map(name => `export const ${name} = $stub; export type ${name} = any`),
  ].join('\n')
}
