// Counts what wakes the processes of a simulation: frames, flushes and timers.

import { Buffer } from 'node:buffer'
import { apiNameOf, FrameReader } from '@klamm/protocol'
import { Trace } from '@klamm/sim'
import * as dispatch from '../../../packages/broker/src/request/dispatch.ts'
import { SimClock } from '../../../packages/sim/src/clock.ts'
import { SimStream } from '../../../packages/sim/src/stream.ts'
import { method, together, type Undo } from '../mutations/patching.ts'

export class Counts extends Map<string, number> {
  get total(): number {
    return [...this.values()].reduce((sum, each) => sum + each, 0)
  }

  add(kind: string): void {
    this.set(kind, (this.get(kind) ?? 0) + 1)
  }
}

export class Costs {
  /** The frames that brokers receive on their listeners: requests and one-way frames. */
  readonly requests = new Counts()
  /** The frames that brokers receive on connections that they have opened. */
  readonly responses = new Counts()
  /** By database. */
  readonly flushes = new Counts()
  /** The timers that have fired in brokers and clients. */
  readonly timers = new Counts()
}

/** Counts from its construction, which must precede the first connection, until its disposal. */
export class Meter implements Disposable {
  #costs = new Costs()
  readonly #taps = new WeakMap<SimStream, (chunk: Uint8Array) => void>()
  readonly #undo: Undo

  /** With `namesTimers`, timers are counted by the line that has set them, which is slow. */
  constructor(namesTimers: boolean) {
    const meter = this
    this.#undo = together(
      method(SimStream, 'join', original => (client, server, readyMs) => {
        this.#watch(client, server)
        original(client, server, readyMs)
      }),
      method(SimStream.prototype, 'write', original => {
        return function (chunks) {
          meter.#taps.get(this)?.(Buffer.concat(chunks))
          return original.call(this, chunks)
        }
      }),
      method(Trace.prototype, 'event', original => {
        return function (nowMs, node, kind, detail = '') {
          if (kind === 'flush') meter.#costs.flushes.add(detail.split(' ')[0]!)
          original.call(this, nowMs, node, kind, detail)
        }
      }),
      method(SimClock.prototype, 'setTimer', original => {
        return function (delayMs, run) {
          const name = `${namesTimers ? caller() : 'all'}${delayMs > 0 ? '' : ' (no delay)'}`
          return original.call(this, delayMs, () => {
            meter.#costs.timers.add(name)
            run()
          })
        }
      }),
    )
  }

  /** Returns the counts since the last call. */
  take(): Costs {
    const costs = this.#costs
    this.#costs = new Costs()
    return costs
  }

  [Symbol.dispose](): void {
    this.#undo()
  }

  #watch(client: SimStream, server: SimStream): void {
    const asked = new Map<number, string>()
    this.#tap(client, frame => {
      const key = frame.readInt16BE(0)
      const api = apiNameOf(key)
      if (api !== undefined) asked.set(frame.readInt32BE(4), api)
      this.#costs.requests.add(api ?? oneWayName(key))
    })
    if (!client.node.startsWith('broker')) return
    this.#tap(server, frame => this.#costs.responses.add(asked.get(frame.readInt32BE(0)) ?? 'push'))
  }

  #tap(writer: SimStream, onFrame: (frame: Buffer) => void): void {
    const frames = new FrameReader()
    this.#taps.set(writer, chunk => {
      frames.push(chunk)
      for (let each = frames.next(); each; each = frames.next()) onFrame(Buffer.from(each))
    })
  }
}

function oneWayName(key: number): string {
  const [name = `${key}`] = Object.entries(dispatch).find(([, value]) => value === key) ?? []
  return name.replace(/Key$/, '')
}

function caller(): string {
  const places = new Error().stack?.match(/(?<=packages\/)[^:]+:\d+/g) ?? []
  return places.find(each => !/^(base|sim)\/|clock\.ts/.test(each)) ?? 'other'
}
