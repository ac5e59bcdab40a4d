// Chromium's EventSource reads a job's output while the leader of its queue is killed.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { expect, onTestFinished, test } from 'vitest'
import { chromiumPath, launchChromium } from '../console-browser/browser.ts'
import { testCluster } from '../test-cluster.ts'

const page = `<!doctype html><script>
  const got = []
  const source = new EventSource('/output')
  source.onmessage = ({ data }) => got.push(JSON.parse(data).value)
  source.addEventListener('end', ({ data }) => got.push(JSON.parse(data)))
</script>`

test.skipIf(chromiumPath === undefined)(
  'a browser gets each value once, through a kill of the leader and a lost connection',
  async () => {
    await using cluster = await testCluster({ durability: 'memory' })
    const kafka = cluster.client()
    await using queue = await kafka.queue('answers')
    const values = Array.from({ length: 300 }, (_, i) => `${i}\n\nevent: end\r\ndata: é🙂`)
    const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const worker = queue.worker(async job => {
      for (const [i, value] of values.entries()) {
        if (i % 100 === 0) await gates[i / 100 - 1]?.promise
        await job.write(value)
      }
    })
    worker.on('error', () => {})
    const { id } = await queue.add('answer', {})
    const statuses: number[] = []
    const server = createServer(async (request, response) => {
      if (request.url !== '/output') {
        response.setHeader('content-type', 'text/html').end(page)
        return
      }
      const { status, headers, body } = await queue.outputResponse(id, request)
      statuses.push(status)
      response.writeHead(status, Object.fromEntries(headers))
      await pipeline(body ?? [], response).catch(() => {})
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    await using browser = await launchChromium(chromiumPath as string)
    const tab = await browser.newPage()
    const until = (condition: string) =>
      expect.poll(() => tab.evaluate(condition), { timeout: 90_000 }).toBe(true)
    await tab.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)

    await until('got.length === 100')
    const [topic] = await kafka.admin().describeTopics([queue.topic])
    const killed = cluster.kill(topic?.partitions[0]?.leaderId as number)
    gates[0]?.resolve()
    await killed
    await until('got.length >= 200')
    server.closeAllConnections()
    gates[1]?.resolve()
    await until('source.readyState === EventSource.CLOSED')
    expect(await tab.evaluate('got')).toEqual([...values, { state: 'completed' }])
    expect([...statuses.slice(0, 2), statuses.at(-1)]).toEqual([200, 200, 204])
  },
  240_000,
)
