// Linux grows the send buffer of a TCP socket as needed, but leaves that of a Unix socket at
// 208 KiB, which slows down replication. Node has no call to enlarge it.

import type { Socket } from 'node:net'
import { loadGlibc } from '@klamm/base/glibc'
import { uninterrupted } from '@klamm/base/safe-worker'

/** Linux limits this to `net.core.wmem_max`, and doubles it. The result is TCP's usual maximum. */
const wantedBytes = 2 * 1024 * 1024
/** `SOL_SOCKET` and `SO_SNDBUF` on x64 and arm64. */
const [socketLevel, sendBufferOption] = [1, 7]

let setOption: ((...values: unknown[]) => unknown) | undefined

/** Enlarges the send buffer once the socket has had a backlog. Does nothing without glibc. */
export function enlargeWhenFull(socket: Socket): void {
  socket.once('drain', () => {
    const descriptor: unknown = Reflect.get(socket, '_handle')?.fd
    if (typeof descriptor !== 'number' || descriptor < 0) return
    using _section = uninterrupted()
    setOption ??= loadGlibc()?.func('int setsockopt(int, int, int, void *, int)') ?? (() => -1)
    setOption(descriptor, socketLevel, sendBufferOption, Int32Array.of(wantedBytes), 4)
  })
}
