import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nodeModule } from './node-module.ts'
import { tcpListenOptions } from './tcp-listen-options.ts'

describe.each(['with', 'without'])('%s BoundSocket', has => {
  test.each(['127.0.0.1', 'localhost'])('a server on %s binds its port exclusively', async host => {
    if (has === 'without') hideBoundSocket()
    await using server = createServer().listen(tcpListenOptions(host, 0))
    await once(server, 'listening')
    const { address, port } = server.address() as AddressInfo
    expect(['127.0.0.1', '::1']).toContain(address)
    const second = createServer().listen(tcpListenOptions(host, port))
    await expect(once(second, 'listening')).rejects.toMatchObject({ code: 'EADDRINUSE' })
  })
})

function hideBoundSocket(): void {
  const net = nodeModule('net')
  const { BoundSocket } = net
  Object.assign(net, { BoundSocket: undefined })
  onTestFinished(() => void Object.assign(net, { BoundSocket }))
}
