// A thread that runs cases on the client and broker of one version.

import { registerHooks } from 'node:module'
import { parentPort, workerData } from 'node:worker_threads'
import type { Case, Seen } from './cases.ts'

/** The URLs of two checkouts, each with a final slash. */
const { product, generators } = workerData as Record<'product' | 'generators', string>
const roots = [generators, new URL('../../../', import.meta.url).href]

// Test code gets the packages of `product`, whichever checkout it is in.
registerHooks({
  resolve(specifier, context, next) {
    const root = roots.find(each => context.parentURL?.startsWith(`${each}test/`))
    if (root === undefined) return next(specifier, context)
    const isOwn = /^@?klamm\b|\.\.\/packages\//.test(specifier)
    const parentURL = isOwn ? context.parentURL?.replace(root, product) : context.parentURL
    return next(specifier, { ...context, parentURL })
  },
})

const { runHandlers } = await import('./handlers.ts')
const load = (path: string) => import(`${generators}test/simulation/${path}.ts`)

async function runAdmission({ seed }: Case): Promise<Seen> {
  const { resultsOf } = await import('../../simulation/admission/run.ts')
  const program = (await load('admission/program')).programOf(seed, 30)
  const variant = { way: 'mixed', partitions: seed % 2 ? 1 : 8 } as const
  const results = await Array.fromAsync(resultsOf(program, variant))
  return { program: results.flatMap((lines, i) => lines.map(line => `step ${i}: ${line}`)) }
}

async function run(given: Case, timing: number): Promise<Seen> {
  if (given.generator === 'admission') return await runAdmission(given)
  const handler = given.generator === 'steps' ? {} : await load('steps/exact/handler')
  return await runHandlers(given, timing, {
    ...(await load(`${given.generator}/programs`)),
    ...handler,
  })
}

parentPort?.on('message', async ([given, timing]: [Case, number]) => {
  parentPort?.postMessage(await run(given, timing))
})
