// Runs confluent-kafka for Python, and passes it one request per line.

import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { spawn } from '@klamm/base/fixture'
import { installLibrdkafka } from '../interop/librdkafka.ts'
import { type RegistryClient, type Site, schemaText } from './client.ts'

export async function python({ url, brokers }: Site): Promise<RegistryClient & Disposable> {
  const env = { ...process.env, ...(await installLibrdkafka('[avro,json,protobuf]')) }
  const args = [join(import.meta.dirname, 'python_client.py'), url, brokers.join(',')]
  const child = spawn('python3', args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const ask = async (request: object): Promise<unknown[]> => {
    child.stdin.write(`${JSON.stringify(request)}\n`)
    const { value = '{ "error": "Python has exited" }' } = await lines.next()
    const { error, values } = JSON.parse(value)
    if (error !== undefined) throw new Error(error)
    return values
  }
  return {
    name: 'python',
    indexes: { writes: true, reads: [true] },
    write: (type, topic, shape, value) =>
      ask({ type, topic, shape, value, schema: schemaText(type, shape) }),
    read: (type, topic, count) => ask({ type, topic, count }),
    [Symbol.dispose]: () => void child.kill(),
  }
}
