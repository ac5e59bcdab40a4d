// Stands in for a module of a release that users cannot import. A test file that imports one still
// loads, and only those of its tests that use it drop out.

/** Short, because Vitest cuts off the texts that a failed assertion quotes. */
export const internalUse = 'uses internals'

/** Parts of the names of tests that use internals, but do not simply fail with `internalUse`. */
export const otherInternalUsers: readonly string[] = [
  // These spy on the release's simulated logger, of which the package has its own.
  'failed jobs are logged with their stack at a bounded rate',
  'a definition extends only a retention that a definition has set',
  'a second call of subscribe warns if it replaces the handler of another event',
  'without a job store, both report that they need one',
  'a number that is probably not in ms is shown in words, once',
  'a step without await reports its error',
  'a second subscribe is a warning, except in development',
  'each error of dead jobs is logged, and waits get its fields',
  // It spies on the broker's `Recovery` while a call is open, which then rejects unhandled.
  'klamm recover reaches a restarted survivor',
  // These two of 0.3.0 depend on the console's layout. Their forms of 0.4.0 run.
  'a dead job shows its payload and error and is redriven',
  'a job store pages and searches its jobs, and pauses and limits its groups',
]

const declarations =
  /^export (?:async |abstract )?(?:function\*?|class|const|let|interface|type) (\w+)/gm
const lists = /^export (?:type |const )?\{([^}]*)\}/gm

/** A module with the same exports, each of which throws `internalUse` when it is touched. */
export function stubOf(source: string): string {
  const declared = [...source.matchAll(declarations)].map(([, name]) => name)
  const listed = [...source.matchAll(lists)].flatMap(
    ([, list = '']) => list.match(/\w+(?=\s*(,|$))/g) ?? [],
  )
  const names = [...new Set([...declared, ...listed])]
  return [
    '// @ts-nocheck',
    ...(source.match(/^export \* from .*/gm) ?? []),
    `const $trap = () => { throw new Error('${internalUse}') }`,
    'const $stub: any = new Proxy(function () {}, new Proxy({}, { get: () => $trap }))',
    ...names.map(name => `export const ${name} = $stub; export type ${name} = any`),
  ].join('\n')
}
