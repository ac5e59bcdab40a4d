// File system helpers: writes and flushes, and free disk space.

import { fdatasyncSync, statfsSync, writeSync } from 'node:fs'

/** Bytes that an unprivileged process may still write to the device. */
export function freeBytes(path: string): number {
  const { bavail, bsize } = statfsSync(path)
  return bavail * bsize
}

/** Undefined for a file system that reports no size, as some FUSE file systems do. */
export function deviceBytes(path: string): number | undefined {
  const { blocks, bsize } = statfsSync(path)
  return blocks > 0 ? blocks * bsize : undefined
}

/** The free and used bytes of a device, as `df` reports them: reserved blocks count as neither. */
export function deviceUsage(path: string): { freeBytes: number; deviceUsedBytes: number } {
  const { blocks, bfree, bavail, bsize } = statfsSync(path)
  return { freeBytes: bavail * bsize, deviceUsedBytes: (blocks - bfree) * bsize }
}

/** Writes all the bytes, and flushes the file's data if `flushes` is set. */
export function writeAt(
  descriptor: number,
  position: number,
  bytes: Uint8Array,
  flushes: boolean,
): void {
  for (let at = 0; at < bytes.length;) {
    at += writeSync(descriptor, bytes, at, bytes.length - at, position + at)
  }
  if (flushes) fdatasyncSync(descriptor)
}
