// Reads of a socket that go straight to where the receiver wants them. Without it Node makes an
// object and memory for every 64 KiB that come, and who joins them copies everything once more.

import { Buffer } from 'node:buffer'
import { type OnReadOpts, Socket } from 'node:net'
import { assert } from '../assert.ts'
import type { StreamHandlers } from '../env/index.ts'

/**
 * Where bytes go when nobody says where to. One for all sockets of the thread, so that those which
 * wait have none: Node tells of each read before it begins the next.
 */
const commonRoom = Buffer.allocUnsafeSlow(64 * 1024)
/** Who has had a place for something large likely has one for the next, once it knows of it. */
const glimpseRoom = commonRoom.subarray(0, 1024)

/**
 * A pause does not stop the socket before something has come, which is held back: so it is seen
 * when the other side just goes away, as with the streams of Node.
 */
export class SocketReads {
  /** For the socket, when it is made. */
  readonly options: OnReadOpts = {
    buffer: () => this.#room(),
    callback: (byteLength, room) => {
      assert(this.#held === undefined, 'nothing is read while something is held back')
      const filled = room.subarray(0, byteLength)
      this.#hadPlace = room !== commonRoom && room !== glimpseRoom
      const chunk = this.#hadPlace ? filled : copyOf(filled)
      if (this.#isPaused) this.#held = chunk
      else this.#deliver(chunk)
      return this.#held === undefined
    },
  }
  /** Undefined: what comes is for nobody. */
  receiver: StreamHandlers | undefined
  #socket: Socket | undefined
  /** The last bytes went where the receiver said. */
  #hadPlace = false
  #isPaused = true
  /** While there is one, the socket is not read. */
  #held: Uint8Array | undefined

  /** Of the socket that was made with `options`. It begins paused. */
  attach(socket: Socket): void {
    this.#socket = socket
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    if (this.#held !== undefined) process.nextTick(this.#release)
  }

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
      writableHighWaterMark: accepted.writableHighWaterMark,
    }
    Reflect.set(accepted, '_handle', null)
    accepted.destroy()
    return new Socket(options)
  }

  #room(): Uint8Array {
    // The receiver would name the place again that what is held back has taken.
    const place = this.#held === undefined ? this.receiver?.room?.() : undefined
    return place ?? (this.#hadPlace ? glimpseRoom : commonRoom)
  }

  #deliver(chunk: Uint8Array): void {
    try {
      this.receiver?.onData(chunk)
    } catch (error) {
      // Node would go on reading into the same room, over what the receiver has by now.
      this.#socket?.destroy()
      throw error
    }
  }

  readonly #release = (): void => {
    const held = this.#held
    if (held === undefined || this.#isPaused || this.#socket?.destroyed !== false) return
    this.#held = undefined
    this.#deliver(held)
    this.#socket.resume()
  }
}

/** Not in Node's pool: a few bytes that stay would keep all of it. */
function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
