// Reads of a socket that go straight to where the receiver wants them. Without it Node makes an
// object and memory for every 64 KiB that come, and who joins them copies everything once more.

import { Buffer } from 'node:buffer'
import { type OnReadOpts, Socket } from 'node:net'
import type { StreamHandlers } from '../env/index.ts'

/**
 * Where bytes go when nobody says where to. One for all sockets of the thread, so that those which
 * wait have none: Node tells of each read before it begins the next.
 */
const commonRoom = Buffer.allocUnsafeSlow(64 * 1024)
/** Who has had a place for something large likely has one for the next, once it knows of it. */
const glimpseRoom = commonRoom.subarray(0, 1024)

export class SocketReads {
  /** For the socket, when it is made. */
  readonly options: OnReadOpts = {
    buffer: () => this.receiver?.room?.() ?? (this.#hadPlace ? glimpseRoom : commonRoom),
    callback: (byteLength, room) => {
      const filled = room.subarray(0, byteLength)
      this.#hadPlace = room !== commonRoom && room !== glimpseRoom
      this.receiver?.onData(this.#hadPlace ? filled : copyOf(filled))
      return true
    },
  }
  /** Undefined: what comes is for nobody. */
  receiver: StreamHandlers | undefined
  /** The last bytes went where the receiver said. */
  #hadPlace = false

  /**
   * A socket that reads this way, for the connection of one that was accepted and has not begun to
   * read. That one is of no use afterwards. Node's servers cannot make such sockets, and have no
   * public way to hand a connection over (decision 23); undefined: this version has not the private
   * one either, and nothing has changed.
   */
  takeOver(accepted: Socket): Socket | undefined {
    const handle: unknown = Reflect.get(accepted, '_handle')
    if (typeof handle !== 'object' || handle === null || !('useUserBuffer' in handle)) {
      return undefined
    }
    const options: object = {
      handle,
      onread: this.options,
      pauseOnCreate: true,
      writableHighWaterMark: accepted.writableHighWaterMark,
    }
    Reflect.set(accepted, '_handle', null)
    accepted.destroy()
    return new Socket(options)
  }
}

/** Not in Node's pool: a few bytes that stay would keep all of it. */
function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
