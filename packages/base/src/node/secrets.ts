// Secure random bytes from the operating system, and password hashing on the libuv thread pool.

import { pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import type { Secrets } from '../env/index.ts'

const derive = promisify(pbkdf2)

/**
 * Passwords are hashed one at a time, so that a brute-force attack cannot occupy the threads that
 * disk I/O also needs. The queue is LIFO: under overload the oldest requests are about to time out,
 * so with FIFO no client would get through.
 */
export function systemSecrets(): Secrets {
  const waiting: (() => Promise<void>)[] = []
  let isWorking = false
  const work = async (): Promise<void> => {
    if (isWorking) return
    isWorking = true
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await next()
    isWorking = false
  }
  return {
    random: byteLength => randomBytes(byteLength),
    salted(hash, password, { salt, iterations }, signal) {
      const byteLength = hash === 'sha256' ? 32 : 64
      const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
      const hashed = () =>
        derive(password, salt, iterations, byteLength, hash).then(resolve, reject)
      const onAbort = (): void => {
        const at = waiting.indexOf(hashed)
        if (at >= 0) waiting.splice(at, 1)
        reject(signal?.reason)
      }
      if (signal?.aborted === true) onAbort()
      else {
        signal?.addEventListener('abort', onAbort, { once: true })
        waiting.push(hashed)
        void work()
      }
      return promise.finally(() => signal?.removeEventListener('abort', onAbort))
    },
  }
}
