// A copy on which a recovery was practised finds its original only after its start.

import { SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { PeerDiscovery } from '../../../packages/node/src/join/peer-discovery.ts'
import { guestFrame } from '../../../packages/node/src/peers/guest.ts'

const at = (host: string) => ({ kind: 'tcp', host, port: 9192 }) as const

test.each([
  ['spares the cluster of an original that had a controller, and is now down', true],
  ['fences the cluster of an original without a controller', false],
])('a recovered broker %s', async (_, hasController) => {
  const world = new SimWorld({ seed: 1 })
  const controller = hasController ? { brokerId: 2, address: at('old-2') } : undefined
  for (const brokerId of [1, 2]) {
    const reply = { kind: 'member', clusterId: 'c', generation: 0, brokerId, controller } as const
    const { peers } = world.node(`old-${brokerId}`).start()
    await world.scheduler.settle(
      peers.listen(at(`old-${brokerId}`), stream => stream.write([guestFrame(reply)])),
    )
  }
  const env = world.node('copy').start()
  const peers = { list() {}, learn() {}, report() {}, exchangeGreetings: vi.fn(async () => {}) }
  const discovery = new PeerDiscovery({
    ...env,
    peers,
    sockets: env.peers,
    resolve: async host => [host],
    join: [at('old-1'), at('old-2')],
    advertised: at('copy'),
    identity: { clusterId: 'c', brokerId: 1 },
    lineage: 'abcdefgh',
    quorum: {
      controllerId: 1,
      noController: undefined,
      isDispensable: false,
      voterIds: [1],
      leaderReported() {},
    },
  })
  void discovery.run(new AbortController().signal)
  await world.scheduler.runFor(10_000)
  if (hasController) world.node('old-1').crash('process')
  await world.scheduler.runFor(60_000)
  expect(peers.exchangeGreetings.mock.calls.length === 0).toBe(hasController)
  expect(`${discovery.warning}`.includes('copied from')).toBe(hasController)
})
