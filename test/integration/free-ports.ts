// Finds free ports for programs that cannot listen on port 0.

import { createServer, type Server } from 'node:net'

// Each test worker, and each lane of the long tier, has a range of its own, so no parallel test
// takes a port between the check and its use. All ranges lie below 32768, where Linux starts to
// allocate ephemeral ports.
const rangeSize = 1_000
const { VITEST_POOL_ID, LONG_TIER_LANE } = process.env
const range = VITEST_POOL_ID
  ? Number(VITEST_POOL_ID) % 20
  : 19 - (Number(LONG_TIER_LANE ?? 19) % 20)
const rangeStart = 11_000 + range * rangeSize

let offset = Math.floor(Math.random() * rangeSize)

/** Returns the first of `count` consecutive free ports. */
export async function freePorts(count: number): Promise<number> {
  for (let attempt = 0; attempt < rangeSize; attempt++) {
    if (offset + count > rangeSize) offset = 0
    const first = rangeStart + offset
    offset += count
    const ports = Array.from({ length: count }, (_, i) => first + i)
    const servers = await Promise.allSettled(ports.map(listen))
    const open = servers.flatMap(each => (each.status === 'fulfilled' ? [each.value] : []))
    await Promise.all(open.map(server => new Promise(done => server.close(done))))
    if (open.length === count) return first
  }
  throw new Error(`no ${count} consecutive ports are free among ${rangeSize} from ${rangeStart} on`)
}

export function listen(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', reject)
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}
