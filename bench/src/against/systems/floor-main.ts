// One process of the floor. Arguments: its directory, its port, the ports of the others. It appends
// what it receives to files, 128 KiB at a time, and forwards its clients' bytes to the others.

import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, rmSync, writevSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const [directory = '', port, ...peerPorts] = process.argv.slice(2)
const pieceBytes = 128 * 1_024
/** The retention of the benchmark's topic: 64 MiB for each of 12 partitions. */
const [fileBytes, retainedFiles] = [64 * 2 ** 20, 12]

mkdirSync(directory)
let file = { index: 0, descriptor: openSync(join(directory, '0'), 'a'), bytes: 0 }

function append(chunks: readonly Buffer[]): void {
  file.bytes += writevSync(file.descriptor, chunks)
  if (file.bytes < fileBytes) return
  closeSync(file.descriptor)
  const index = file.index + 1
  file = { index, descriptor: openSync(join(directory, `${index}`), 'a'), bytes: 0 }
  if (index > retainedFiles) rmSync(join(directory, `${index - retainedFiles - 1}`))
}

async function replicate(source: Socket, followers: readonly Socket[]): Promise<void> {
  let chunks: Buffer[] = []
  let bytes = 0
  const flush = (): void => {
    for (const follower of followers) {
      follower.cork()
      for (const chunk of chunks) follower.write(chunk)
      follower.uncork()
    }
    append(chunks)
    chunks = []
    bytes = 0
    const full = followers.filter(follower => follower.writableNeedDrain && follower.writableLength)
    if (full.length === 0) return
    source.pause()
    void Promise.all(full.map(follower => once(follower, 'drain'))).then(() => source.resume())
  }
  source.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes >= pieceBytes) flush()
  })
  await once(source, 'end')
  if (bytes > 0) flush()
}

/** Retries until the other process listens. */
async function connectTo(peerPort: string): Promise<Socket> {
  for (; ; await sleep(10)) {
    const socket = connect(Number(peerPort) + 1, '127.0.0.1')
    if (await once(socket, 'connect').then(Boolean, () => false)) return socket
  }
}

createServer(socket => void replicate(socket, [])).listen(Number(port) + 1, '127.0.0.1')
const peers = await Promise.all(peerPorts.map(connectTo))
createServer(socket => void replicate(socket, peers)).listen(Number(port), '127.0.0.1')
