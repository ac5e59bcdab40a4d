// Puts every kind of load at once on brokers with a small heap, kills them, and checks that they
// stay within their memory budget and load what they accepted. Linux only.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { connect, type Socket } from 'node:net'
import { removeDirectory, temporaryDirectory } from '@klamm/base/fixture'
import { ApiVersions, encodeRequest, Fetch, OffsetFetch } from '@klamm/protocol'
import { eventually } from '../integration/eventually.ts'
import { freePorts } from '../integration/free-ports.ts'
import { CappedBroker, type CappedCluster } from './capped-broker.ts'
import { Connections, complete } from './connections.ts'
import {
  batchOf,
  commit,
  type Flood,
  floods,
  overloadErrors,
  prepare,
  produce,
  runFlood,
  wideTopic,
} from './floods.ts'

export interface ProofOptions extends Pick<CappedCluster, 'brokerCount' | 'heapMiB' | 'memoryMiB'> {
  /** How many MiB of records are written, and then read back. */
  readonly recordsMiB: number
  /** Called when the load has ended and the brokers still run. */
  readonly afterLoad?: (brokers: readonly CappedBroker[]) => Promise<void>
}

/** The partitions that hold the large records. */
const bulkPartitions = Array.from({ length: 16 }, (_, i) => 100 + i)

/** Rejects if a broker crashes, exceeds its budget, or loses what it accepted. */
export async function prove(options: ProofOptions): Promise<readonly CappedBroker[]> {
  const directory = temporaryDirectory()
  const cluster = { ...options, directory, firstPort: await freePorts(3 * options.brokerCount) }
  const brokers = Array.from(
    { length: options.brokerCount },
    (_, i) => new CappedBroker(cluster, i + 1),
  )
  try {
    await Promise.all(brokers.map(broker => broker.start()))
    const accepted = await load(brokers, options)
    await options.afterLoad?.(brokers)
    await checkRefusalsAreReported(brokers)
    if (brokers.length >= 3) {
      // The others take over the coordinators of the first broker, in addition to their own.
      await brokers[0]?.kill()
      await checkOffsets(brokers.slice(1), accepted)
    }
    await Promise.all(brokers.map(broker => broker.kill()))
    await Promise.all(brokers.map(broker => broker.start()))
    await checkOffsets(brokers, accepted)
    for (const { peakMiB } of brokers) {
      assert.ok(
        peakMiB <= options.memoryMiB,
        `a broker used ${peakMiB} of ${options.memoryMiB} MiB`,
      )
    }
    return brokers
  } catch (error) {
    const logs = brokers.map(({ lines }) => lines.slice(-20).join('\n'))
    throw new Error(`${error}\n${logs.join('\n\n')}`, { cause: error })
  } finally {
    await Promise.all(brokers.map(broker => broker.kill()))
    removeDirectory(directory)
  }
}

/** Resolves with the groups whose offsets were accepted. */
async function load(brokers: readonly CappedBroker[], { recordsMiB }: ProofOptions) {
  const servers = brokers.map(({ server }) => server)
  await prepare(servers)
  const run = (flood: Flood) => runFlood(servers, flood, limit => isLogged(brokers, limit))
  // Share state needs room for groups, and partitions for metadata, so these two grow first.
  const { shareState, partitions, offsets, ...others } = floods
  await Promise.all([run(shareState), run(partitions)])
  const [accepted] = await Promise.all([
    run(offsets),
    ...Object.values(others).map(run),
    writeAndRead(servers, recordsMiB),
  ])
  const sockets = await Promise.all(servers.map(connectUntilRefused))
  for (const socket of sockets.flat()) socket.destroy()
  return ['first-offsets', ...accepted.map(i => `wide-${i}`)]
}

/** Each partition has a producer, a consumer that starts late, and one that never reads. */
async function writeAndRead(servers: readonly string[], recordsMiB: number): Promise<void> {
  const batch = batchOf(randomBytes(512 * 1024))
  const count = Math.ceil((2 * recordsMiB) / bulkPartitions.length)
  const each = async (partition: number): Promise<void> => {
    using to = new Connections(servers)
    for (let written = 0; written < count;) {
      const inFlight = Array.from({ length: Math.min(4, count - written) }, () =>
        produce(to, partition, batch),
      )
      for (const { error } of await Promise.all(inFlight)) {
        assert.ok(error === 'NONE' || overloadErrors.includes(error), `produce: ${error}`)
        if (error === 'NONE') written += 1
      }
    }
    using _stalled = stalledReaders(servers, partition)
    for (let readCount = 0; readCount < count;) {
      const { error, response } = await to.ask(
        Fetch,
        12,
        fetchOf(partition, readCount),
        ({ responses }) => [responses[0]?.partitions[0]?.errorCode ?? 0],
      )
      assert.equal(error, 'NONE')
      readCount += Math.floor(sizeOf(response.responses[0]?.partitions[0]?.records) / batch.length)
    }
  }
  await Promise.all(bulkPartitions.map(each))
}

function sizeOf(records: Uint8Array | readonly Uint8Array[] | null | undefined): number {
  return [records ?? []].flat().reduce((sum, { length }) => sum + length, 0)
}

function fetchOf(partition: number, fetchOffset: number) {
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: 50_000_000 }]
  const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: 50_000_000 }
  return { ...limits, topics: [{ topic: wideTopic.name, partitions }] }
}

function stalledReaders(servers: readonly string[], partition: number): Disposable {
  const sockets = servers.map(server =>
    send(
      server,
      encodeRequest(Fetch, 12, 1, 'stalled', complete(Fetch, fetchOf(partition, 0))),
    ).pause(),
  )
  return { [Symbol.dispose]: () => sockets.forEach(socket => void socket.destroy()) }
}

function send(server: string, chunks: readonly Uint8Array[]): Socket {
  const [host, port] = server.split(':')
  const socket = connect(Number(port), host).on('error', () => undefined)
  for (const chunk of chunks) socket.write(chunk)
  return socket
}

async function connectUntilRefused(server: string): Promise<Socket[]> {
  const sockets: Socket[] = []
  const request = encodeRequest(ApiVersions, 0, 1, 'idle', complete(ApiVersions, {}))
  const isAccepted = () =>
    new Promise<boolean>(resolve => {
      const socket = send(server, request)
      sockets.push(socket.on('data', () => resolve(true)).on('close', () => resolve(false)))
    })
  while ((await Promise.all(Array.from({ length: 50 }, isAccepted))).every(Boolean));
  return sockets
}

/** Whether a warning names both the limit and the option that raises it. */
function isLogged(brokers: readonly CappedBroker[], limit: string): boolean {
  return brokers.some(({ lines }) =>
    lines.some(line => line.includes(`"limit":"${limit}"`) && line.includes('memory\\" option')),
  )
}

async function checkRefusalsAreReported(brokers: readonly CappedBroker[]): Promise<void> {
  const counted = (await Promise.all(brokers.map(broker => broker.refusingLimits()))).flat()
  for (const limit of new Set([
    'connections',
    ...Object.values(floods).map(flood => flood.limit),
  ])) {
    assert.ok(counted.includes(limit), `no metric counts a refusal by the limit "${limit}"`)
    assert.ok(isLogged(brokers, limit), `no log line names the limit "${limit}"`)
  }
}

async function checkOffsets(brokers: readonly CappedBroker[], groupIds: readonly string[]) {
  using to = new Connections(brokers.map(({ server }) => server))
  for (const groupId of groupIds) {
    const topics = [{ name: wideTopic.name, partitionIndexes: [0] }]
    const { response } = await to.ask(OffsetFetch, 7, { groupId, topics }, ({ errorCode }) => [
      errorCode,
    ])
    assert.equal(response.topics[0]?.partitions[0]?.committedOffset, 1, `the offset of ${groupId}`)
    const error = await eventually(async () => {
      const result = await commit(to, groupId, 1)
      return overloadErrors.includes(result.error) ? undefined : result.error
    }, `a commit of ${groupId}`)
    assert.equal(error, 'NONE', `a commit of ${groupId}`)
  }
}
