// One process of the least that a replicated write can cost in Node. It stores what arrives, passes
// it on to its followers, and answers with one byte when all have stored it. One write is on its
// way at a time, so there is no framing.
//
//   node floor-main.ts file|lmdb fsync|os DIRECTORY PORT [FOLLOWER_PORT...]

import { Buffer } from 'node:buffer'
import { fdatasync, fdatasyncSync, openSync, writeSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { open } from 'lmdb'

type Store = (bytes: Buffer, done: () => void) => void

const [way, durability, directory = '', port, ...followerPorts] = process.argv.slice(2)
const path = join(directory, `${port}`)
const fileBytes = 32 * 1024 * 1024

/** Overwrites a preallocated file, and flushes in libuv's pool. */
function fileStore(): Store {
  const descriptor = openSync(path, 'w')
  writeSync(descriptor, Buffer.alloc(fileBytes))
  fdatasyncSync(descriptor)
  let at = 0
  return (bytes, done) => {
    if (at + bytes.length > fileBytes) at = 0
    at += writeSync(descriptor, bytes, 0, bytes.length, at)
    if (durability === 'fsync') fdatasync(descriptor, done)
    else done()
  }
}

function lmdbStore(): Store {
  const options = { overlappingSync: false, eventTurnBatching: false, noSync: durability === 'os' }
  const database = open<Buffer, number>(path, { encoding: 'binary', ...options })
  let key = 0
  return (bytes, done) => {
    const put = (): void => void database.put(key++, bytes)
    if (durability === 'fsync') void database.batch(put).then(done)
    else {
      database.transactionSync(put)
      done()
    }
  }
}

const store = way === 'file' ? fileStore() : lmdbStore()
let followers: Socket[] | undefined
let [writer, missing] = [undefined as Socket | undefined, 0]

function stored(): void {
  missing -= 1
  if (missing === 0) writer?.write('.')
}

const follow = (to: string): Socket =>
  connect({ host: '127.0.0.1', port: Number(to), noDelay: true }).on('data', stored)

createServer({ noDelay: true }, socket => {
  socket.on('error', () => {})
  socket.on('data', (bytes: Buffer) => {
    followers ??= followerPorts.map(follow)
    writer = socket
    missing = 1 + followers.length
    for (const follower of followers) follower.write(bytes)
    store(bytes, stored)
  })
}).listen(Number(port), '127.0.0.1')
