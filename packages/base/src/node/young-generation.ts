// Limits the memory of V8's young generation in a broker's own process. On Node 24 it grows to
// 128 MiB under any steady load, and a running process cannot be given a maximum.

import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** Other versions need no limit, and may lack the flag. */
const needsLimit = process.versions.v8?.startsWith('13.') === true

let isFixed = false

/** Lets it grow only while its two halves have less than `bytes` together. Call it repeatedly. */
export function limitYoungGeneration(bytes: number): void {
  if (!needsLimit) return
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  setFixed((young?.space_size ?? 0) >= bytes)
}

/** Runs `work` with the flags that the process has started with. */
export function withoutYoungLimit(work: () => void): void {
  const wasFixed = isFixed
  setFixed(false)
  try {
    work()
  } finally {
    setFixed(wasFixed)
  }
}

function setFixed(wanted: boolean): void {
  if (wanted !== isFixed) setFlagsFromString(`--semi-space-growth-factor=${wanted ? 1 : 2}`)
  isFixed = wanted
}
