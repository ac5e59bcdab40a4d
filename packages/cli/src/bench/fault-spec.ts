// The value of --fault: KIND@TIME, followed by options, such as `kill@10s,broker=2,for=5s`.

import { durationMs } from '@klamm/base'
import { InvalidArgumentError } from 'commander'
import { maxDurationMs } from './settings.ts'

/** These act on a broker's process, which can have only one of them at a time. */
const processKinds = ['kill', 'stop', 'pause'] as const
const delayKinds = ['slow-disk', 'slow-network'] as const
export const faultKinds = [
  ...processKinds,
  'isolate',
  'hang-disk',
  'fill-disk',
  ...delayKinds,
] as const

export interface FaultSpec {
  /** As the user wrote it. */
  readonly text: string
  readonly kind: (typeof faultKinds)[number]
  /** Counted from the end of the warm-up. */
  readonly atMs: number
  /** Undefined if the fault lasts until the end of the run. */
  readonly forMs: number | undefined
  /** `leader` is the broker that leads the first partition when the load starts. */
  readonly broker: number | 'leader' | 'all'
  /** 0 for the kinds without a delay. */
  readonly delayMs: number
}

/** Collects the values of the repeatable option. */
export function parseFault(text: string, before: readonly FaultSpec[] = []): FaultSpec[] {
  const [head = '', ...rest] = text.split(',').map(part => part.trim())
  const [name, at, extra] = head.split('@')
  const kind = faultKinds.find(each => each === name)
  if (kind === undefined || at === undefined || extra !== undefined) {
    throw new InvalidArgumentError(
      `must begin with KIND@TIME, such as kill@10s; the kinds are ${faultKinds.join(', ')}`,
    )
  }
  const hasDelay = delayKinds.some(each => each === kind)
  const options = optionsOf(rest, ['broker', 'for', ...(hasDelay ? ['delay'] : [])])
  const [lasts, delay] = [options.get('for'), options.get('delay')]
  if (hasDelay && delay === undefined)
    throw new InvalidArgumentError(`${kind} needs a delay, such as ${head},delay=50ms`)
  const fault = {
    text,
    kind,
    atMs: timeOf('the time', at, 0),
    forMs: lasts === undefined ? undefined : timeOf('for', lasts, 1),
    broker: brokerOf(options.get('broker') ?? 'leader'),
    delayMs: delay === undefined ? 0 : timeOf('delay', delay, 1),
  }
  return [...before, fault]
}

/** Throws InvalidArgumentError for faults that cannot happen in a run on `brokers` brokers. */
export function checkFaults(faults: readonly FaultSpec[], brokers: number, runMs: number): void {
  for (const [i, fault] of faults.entries()) {
    const reject = (problem: string): never => {
      throw new InvalidArgumentError(`--fault ${fault.text}: ${problem}`)
    }
    if (fault.atMs >= runMs)
      reject(`the time must be before the end of the run (--duration ${runMs / 1_000}s)`)
    if (typeof fault.broker === 'number' && fault.broker > brokers)
      reject(`the broker must be from 1 to ${brokers} (--cluster)`)
    if (brokers === 1 && (fault.kind === 'isolate' || fault.kind === 'slow-network'))
      reject('it acts on the network between brokers, so --cluster must be at least 2')
    const other = faults.slice(0, i).find(each => mayCollide(each, fault))
    if (other !== undefined) {
      const advice = 'give each its own broker=ID, or end the earlier one with for='
      reject(`it can hit the same broker while ${other.text} lasts; ${advice}`)
    }
  }
}

function mayCollide(a: FaultSpec, b: FaultSpec): boolean {
  const endMs = ({ atMs, forMs = Number.POSITIVE_INFINITY }: FaultSpec): number => atMs + forMs
  const areApart = a.broker !== b.broker && [a, b].every(each => typeof each.broker === 'number')
  const areOfProcess = [a, b].every(({ kind }) => processKinds.some(each => each === kind))
  return areOfProcess && !areApart && a.atMs <= endMs(b) && b.atMs <= endMs(a)
}

function optionsOf(parts: readonly string[], names: readonly string[]): Map<string, string> {
  const options = new Map<string, string>()
  for (const part of parts) {
    const [, name = '', value = ''] = /^(\w+)=(.*)$/.exec(part) ?? []
    if (!names.includes(name) || options.has(name)) {
      const known = names.map(each => `${each}=`).join(', ')
      throw new InvalidArgumentError(`its options must be ${known}, each once; got '${part}'`)
    }
    options.set(name, value)
  }
  return options
}

function timeOf(name: string, text: string, minMs: number): number {
  const ms = text === '0' ? 0 : durationMs(text)
  if (ms !== undefined && ms >= minMs && ms <= maxDurationMs) return ms
  throw new InvalidArgumentError(`${name} must be a duration from ${minMs}ms to 24h, got '${text}'`)
}

function brokerOf(text: string): FaultSpec['broker'] {
  if (text === 'leader' || text === 'all') return text
  if (/^[1-9]\d*$/.test(text)) return Number(text)
  throw new InvalidArgumentError(`broker must be a broker id, leader or all, got '${text}'`)
}
