// npm run suite -- runtimes [NAME...]: the tarball in Next.js, Bun and Deno, which are installed
// from the registry into temporary directories.

import { onBun, onDeno } from './bun-and-deno.ts'
import { inNext } from './next.ts'

const parts: Readonly<Record<string, () => Promise<void>>> = {
  bun: () => onBun('1.5.0'),
  deno: () => onDeno('2.9.10'),
  next: () => inNext({ version: '16.5.3', manager: 'npm', flags: [], config: {} }),
  'next-webpack': () => {
    const config = { basePath: '/shop', trailingSlash: true }
    return inNext({ version: '16.5.3', manager: 'pnpm', flags: ['--webpack'], config })
  },
}

const given = process.argv.slice(2)
if (given.some(name => !Object.hasOwn(parts, name))) {
  console.error(`Usage: npm run suite -- runtimes [${Object.keys(parts).join('] [')}]`)
  process.exit(given.includes('--help') ? 0 : 2)
}

// Exit in the usual way, which ends the programs that are running.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

for (const [name, run] of Object.entries(parts)) {
  if (given.length > 0 && !given.includes(name)) continue
  const startMs = performance.now()
  try {
    await run()
    console.log(`${name}: ok in ${Math.round((performance.now() - startMs) / 1_000)} s`)
  } catch (error) {
    console.error(`${name}: failed`, error)
    process.exitCode = 1
  }
}
