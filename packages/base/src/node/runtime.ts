// What Bun, Deno and Windows can run of Klamm. Where they lack something, they abort the process or
// fail without a reason, so that is checked first.

import { ConfigError } from '../env/index.ts'

const features = {
  // The addon for file locks calls libuv's `uv_get_osfhandle` and `uv_translate_sys_error`.
  broker: { subject: 'a Klamm broker', oldestBun: '1.5.0', lack: 'cannot lock its directory' },
  secret: { subject: 'peers.secret', oldestBun: '1.5.0', lack: 'has no TLS with pre-shared keys' },
} as const

type Versions = Readonly<Record<string, string | undefined>>

/** Throws ConfigError if this runtime cannot provide `feature`. */
export function checkRuntime(
  feature: keyof typeof features,
  { bun, deno }: Versions = process.versions,
): void {
  const { subject, oldestBun, lack } = features[feature]
  const isOldBun = bun !== undefined && bun.localeCompare(oldestBun, 'en', { numeric: true }) < 0
  if (deno === undefined && !isOldBun) return
  const runtime = deno === undefined ? `Bun ${bun}` : `Deno ${deno}`
  throw new ConfigError(
    `${subject} needs Node.js, or Bun ${oldestBun} or newer: ${runtime} ${lack}. ` +
      'A client can connect to a client listener from here, with new Kafka({ brokers })',
  )
}

/** Throws ConfigError on Windows, for what needs signals or passing sockets between processes. */
export function checkNotWindows(subject: string, platform = process.platform): void {
  if (platform !== 'win32') return
  throw new ConfigError(
    `${subject} does not work on Windows: use WSL, the Windows Subsystem for Linux`,
  )
}
