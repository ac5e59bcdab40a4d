// kcat, librdkafka's command-line tool, as a client of the interop suite. On Debian, install it
// with `apt-get install kcat`. It cannot set timestamps and has no admin operations.

import { spawnSync } from 'node:child_process'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { spawn } from '@klamm/base/fixture'
import {
  heartbeatIntervalMs,
  type InteropClient,
  type MortalMember,
  maxWaitMs,
  type Seen,
  type Sent,
  sessionTimeoutMs,
} from './client.ts'

export const isKcatInstalled = spawnSync('kcat', ['-V']).status === 0

/** A line of kcat's JSON output (`-J`). */
interface Line extends Omit<Seen, 'headers' | 'value' | 'timestamp'> {
  /** Alternating header names and values. */
  readonly headers?: readonly string[]
  readonly payload: string | null
  readonly ts: number
}

export function openKcat(brokers: readonly string[]): InteropClient {
  const bootstrap = ['-b', brokers.join(',')]
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const child = spawn('kcat', [...bootstrap, ...args])
    const exited = new Promise(resolve => child.once('close', resolve))
    // A consumer reads no input, and may have exited already. The exit code reports failures.
    child.stdin.on('error', () => {}).end(input)
    const [out, errors] = await Promise.all([text(child.stdout), text(child.stderr), exited])
    if (child.exitCode !== 0) throw new Error(`kcat ${args.join(' ')}: ${errors}`)
    return out
  }
  return {
    name: 'kcat',
    assignors: ['range', 'roundrobin', 'cooperative-sticky'],
    setsTimestamps: false,
    readsCommitted: true,

    async send(topic, batches, { compression = 'none', isIdempotent = false }) {
      const settings = ['-z', compression, '-X', `enable.idempotence=${isIdempotent}`]
      for (const records of alike(batches.flat())) {
        const headers = records[0]?.headers.flatMap(([name, value]) => ['-H', `${name}=${value}`])
        const nulls = records.some(hasNull) ? ['-Z'] : []
        const lines = records.map(({ key, value }) => `${key ?? ''}\t${value ?? ''}\n`)
        const place = ['-P', '-t', topic, '-p', '0', '-K', '\t']
        await run([...place, ...settings, ...nulls, ...(headers ?? [])], lines.join(''))
      }
    },

    async read(topic, count, { from = { offset: 0 }, isUncommitted = false } = {}) {
      const offset = 'offset' in from ? `${from.offset}` : `s@${from.timestamp}`
      const level = isUncommitted ? 'read_uncommitted' : 'read_committed'
      const place = ['-C', '-q', '-t', topic, '-p', '0', '-o', offset, '-c', `${count}`]
      const out = await run([...place, '-J', '-X', `isolation.level=${level}`])
      return out.trimEnd().split('\n').map(seenOf)
    },

    join: async (groupId, ...place) => join([...bootstrap, '-G', groupId], ...place),
    joinMortal: (groupId, ...place) => join([...bootstrap, '-G', groupId], ...place),

    async topics() {
      const listing = JSON.parse(await run(['-L', '-J'])) as {
        readonly topics: readonly { readonly topic: string }[]
      }
      return listing.topics.map(({ topic }) => topic)
    },
  }
}

function hasNull({ key, value }: Sent): boolean {
  return key === null || value === null
}

/**
 * Splits records into runs that one kcat invocation can send, because kcat's options for headers
 * and nulls apply to all its records.
 */
function alike(records: readonly Sent[]): Sent[][] {
  const runs: Sent[][] = []
  let last = ''
  for (const record of records) {
    const kind = JSON.stringify([record.headers, hasNull(record)])
    if (kind !== last) runs.push([])
    runs.at(-1)?.push(record)
    last = kind
  }
  return runs
}

function join(group: readonly string[], topic: string, assignor: string): MortalMember {
  const settings = {
    'partition.assignment.strategy': assignor,
    'auto.offset.reset': 'earliest',
    'session.timeout.ms': sessionTimeoutMs,
    'heartbeat.interval.ms': heartbeatIntervalMs,
    'fetch.wait.max.ms': maxWaitMs,
  }
  const options = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`])
  const child = spawn('kcat', [...group, ...options, '-J', '-u', topic])
  const exited = new Promise(resolve => child.once('exit', resolve))
  const seen: Seen[] = []
  const owned = new Set<number>()
  createInterface(child.stdout).on('line', line => seen.push(seenOf(line)))
  // Track the assignment from log lines such as `% Group g rebalanced … assigned: t [0], t [1]` or
  // `… revoke …`.
  createInterface(child.stderr).on('line', line => {
    if (!line.includes(' rebalanced')) return
    for (const [, partition] of line.matchAll(/ \[(\d+)\]/g)) {
      if (line.includes('revoke')) owned.delete(Number(partition))
      else owned.add(Number(partition))
    }
  })
  return {
    seen,
    owned: () => [...owned],
    async leave() {
      child.kill('SIGTERM')
      await exited
    },
    die: () => void child.kill('SIGKILL'),
  }
}

function seenOf(line: string): Seen {
  const { partition, offset, key, payload, headers = [], ts } = JSON.parse(line) as Line
  const pairs = headers.flatMap((name, i) =>
    i % 2 === 0 ? [[name, headers[i + 1] ?? ''] as const] : [],
  )
  return { partition, offset, key, value: payload, headers: pairs, timestamp: ts }
}
