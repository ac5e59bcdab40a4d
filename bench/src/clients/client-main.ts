// The process of one client. It produces or consumes on request, and reports the elapsed time and
// its CPU time, including garbage collection and compilation.

import { randomUUID } from 'node:crypto'
import type { Contestant, Sender } from './contestant.ts'
import { type BenchRecord, benchRecords, type Load, type ProduceLoad } from './load.ts'
import { serve } from './peer.ts'

export interface Task {
  readonly load: Load
  /** The topic exists, and for a consumer it already contains the records. */
  readonly topic: string
}

export interface Turn {
  readonly wallMs: number
  readonly cpuMs: number
}

/** The number of distinct records, which are sent repeatedly. */
const distinctRecords = 2_000

const [, , name = '', ...brokers] = process.argv
const { contestant }: { contestant: (brokers: readonly string[]) => Contestant } = await import(
  `./${name}.ts`
)
const client = contestant(brokers)

/** Set-up and teardown, especially connecting, are not measured. */
async function turn({ load, topic }: Task): Promise<Turn> {
  if (load.kind === 'consume') return consume(load, topic)
  const records = benchRecords(distinctRecords, load.valueBytes)
  const sender = await client.sender(load.codec)
  // After this the client has the metadata of all partitions.
  await sender.send(topic, records.slice(0, 100))
  const result = await measured(() => produce(sender, topic, load, records))
  await sender.close()
  return result
}

async function consume({ records, valueBytes }: Load, topic: string): Promise<Turn> {
  const reader = await client.reader(topic, `${name}-${randomUUID()}`)
  const read = async (): Promise<void> => {
    const bytes = await reader.read(records)
    if (bytes !== records * valueBytes)
      throw new Error(`the consumer read ${bytes} bytes, expected ${records * valueBytes}`)
  }
  // After this the consumer has joined its group, and has adapted its buffers.
  await read()
  const result = await measured(read)
  await reader.close()
  return result
}

async function measured(work: () => Promise<void>): Promise<Turn> {
  const startMs = performance.now()
  const startCpu = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(startCpu)
  return { wallMs: performance.now() - startMs, cpuMs: (user + system) / 1_000 }
}

async function produce(
  to: Sender,
  topic: string,
  { recordsPerSend, sendsAtOnce, records: count }: ProduceLoad,
  records: readonly BenchRecord[],
): Promise<void> {
  let left = count / recordsPerSend
  let at = 0
  const send = async (): Promise<void> => {
    while (left > 0) {
      left -= 1
      const some = records.slice(at, at + recordsPerSend)
      at = (at + recordsPerSend) % records.length
      await to.send(topic, some)
    }
  }
  await Promise.all(Array.from({ length: sendsAtOnce }, send))
}

serve(turn)
