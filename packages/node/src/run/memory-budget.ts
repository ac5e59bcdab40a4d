// Derives a broker's memory budget from the `memory` option, the container and V8's heap limit.
// Also derives its part of the process's file descriptors.

import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import type { WorkerOptions } from 'node:worker_threads'
import { isBun, launchOptions } from '@klamm/base/node'
import { type MemoryBudget, minMemoryBytes } from '@klamm/broker/config'

const mebibyte = 1024 * 1024

/** Where a broker runs, and with whom it shares memory. */
export interface MemoryPlacement {
  /** The `memory` option, if it is set. */
  readonly bytes?: number | undefined
  /** `standalone` has the container to itself. The others share it with an application. */
  readonly mode: 'standalone' | 'process' | 'worker' | 'inline'
  /** The number of brokers in the container. */
  readonly brokerCount: number
}

export interface Machine {
  /** The container's memory limit, or the machine's memory. */
  readonly containerBytes: number
  /** The limit of V8's old generation in this thread. */
  readonly heapLimitBytes: number
  /** The most files that this process may have open. Known only on Linux. */
  readonly openFileLimit?: number | undefined
}

/** The part of the container, and in inline mode of the heap, that the application keeps. */
const applicationFraction = 0.5

/** The rest of the heap is for requests in progress, and gives the garbage collector room. */
const longLivedFraction = 0.7

/** The heap that the broker's code and tables use. */
const codeBytes = 24 * mebibyte

export function memoryBudget(placement: MemoryPlacement, machine: Machine): MemoryBudget {
  const heapBytes = Math.max(0, machine.heapLimitBytes * longLivedFraction - codeBytes)
  const isHeapShared = placement.mode === 'inline'
  return {
    totalBytes: totalBytesOf(placement, machine.containerBytes),
    heapBytes: Math.floor(
      isHeapShared ? (heapBytes * (1 - applicationFraction)) / placement.brokerCount : heapBytes,
    ),
    maxSockets: machine.openFileLimit && maxSocketsOf(placement, machine.openFileLimit),
  }
}

/** For segments, threads, other brokers and HTTP. A small limit keeps half of itself for them. */
const reservedDescriptors = 1_200

function maxSocketsOf({ mode, brokerCount }: MemoryPlacement, openFileLimit: number): number {
  const isShared = mode === 'worker' || mode === 'inline'
  const own = isShared ? (openFileLimit * (1 - applicationFraction)) / brokerCount : openFileLimit
  return Math.ceil(Math.max(own - reservedDescriptors, own / 2))
}

function openFileLimit(): number | undefined {
  try {
    const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1]
    return limit === undefined ? undefined : Number(limit)
  } catch {
    // This is not Linux.
    return undefined
  }
}

function totalBytesOf({ bytes, mode, brokerCount }: MemoryPlacement, containerBytes: number) {
  const fraction = mode === 'standalone' ? 1 : 1 - applicationFraction
  return bytes ?? Math.max(minMemoryBytes, Math.floor((containerBytes * fraction) / brokerCount))
}

/**
 * The most that one half of V8's young generation may have. V8 doubles it under any steady load, on
 * a large machine up to 64 MiB, and all of it stays resident.
 */
const maxSemiSpaceMiB = { thread: 8, process: 16 } as const

/** The size of one half of V8's young generation that the budget allows: a power of two. */
function semiSpaceMiB(placement: MemoryPlacement): number {
  return 2 ** Math.floor(Math.log2(totalBytesOf(placement, containerBytes()) / mebibyte / 48))
}

/** The size at which the young generation of a process with such a broker stops growing. */
export function youngGenerationBytes(placement: MemoryPlacement): number {
  // It can double more than once between two checks, for which a small budget has no room.
  const hasRoom = semiSpaceMiB(placement) > maxSemiSpaceMiB.process
  return hasRoom ? 2 * maxSemiSpaceMiB.process * mebibyte : 0
}

/** The options of the worker thread that runs such a broker. */
export function threadLimits(placement: MemoryPlacement): Pick<WorkerOptions, 'resourceLimits'> {
  // V8 takes a third of this limit for each half.
  const maxYoungGenerationSizeMb = 3 * Math.min(semiSpaceMiB(placement), maxSemiSpaceMiB.thread)
  return { resourceLimits: { maxYoungGenerationSizeMb } }
}

export function thisMachine(): Machine {
  const flags = `${launchOptions('process').env?.NODE_OPTIONS ?? ''} ${process.execArgv.join(' ')}`
  const container = containerBytes()
  const common = { containerBytes: container, openFileLimit: openFileLimit() }
  // Bun's heap has no limit of its own. The one that it reports grows with the memory in use.
  if (isBun) return { ...common, heapLimitBytes: container }
  const { heap_size_limit: wholeBytes } = getHeapStatistics()
  return { ...common, heapLimitBytes: oldGenerationBytes(wholeBytes, flags, container) }
}

/**
 * V8 reports only the limit of the whole heap, which includes the young generation. With
 * `--max-old-space-size=128` on a large machine it reports 320 MiB.
 */
export function oldGenerationBytes(
  wholeBytes: number,
  flags: string,
  containerBytes: number,
): number {
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  if (Number(given) > 0 && !/size[-_]percentage/.test(flags)) {
    return Math.min(wholeBytes, Number(given) * mebibyte)
  }
  const mostYoungBytes = Math.min(192 * mebibyte, containerBytes / 10)
  return Math.max(wholeBytes - mostYoungBytes, wholeBytes / 4)
}

function containerBytes(): number {
  // Without a limit, `constrainedMemory` returns 0, undefined or a huge number.
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem())
}
