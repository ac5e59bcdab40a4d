// Script commands about the idempotent producers of a partition.
//
//   producers [expiration=1000]
//   check id=1 epoch=0 seq=0-4 [txn] [unverified]
//   log id=1 epoch=0 seq=0-4 at=10 [time=5] [txn]     the batch was appended at offset 10
//   check-marker id=1 epoch=0 coordinator=1 version=2    marker id=1 epoch=0 commit|abort at=15
//   expire time=2000    cut to=10    producers?

import { ProducerStates } from '../../../log/core/producer-state.ts'
import { describeProducers, describeVerdict } from './describe.ts'
import { type Command, needed, type ScriptState } from './script-state.ts'

/** Returns undefined if the command is not a producer command. */
export function producerCommand(line: Command, state: ScriptState): readonly string[] | undefined {
  if (line.name === 'producers') {
    state.producers = new ProducerStates()
    return []
  }
  const input = inputs[line.name]
  return input?.(needed(state.producers, 'producers'), line)
}

type Input = (producers: ProducerStates, line: Command) => readonly string[]

const inputs: Readonly<Record<string, Input | undefined>> = {
  check(producers, line) {
    const verification = line.has('unverified') ? 'unverified' : 'verified'
    const verdict = producers.check({ ...batchOf(line) }, verification)
    return [describeVerdict(verdict)]
  },
  log(producers, line) {
    const { lastOffsetDelta, ...batch } = batchOf(line)
    const baseOffset = line.number('at')
    const maxTimestamp = line.number('time', 0)
    const lastOffset = baseOffset + lastOffsetDelta
    producers.applied({ ...batch, baseOffset, lastOffset, maxTimestamp }, maxTimestamp)
    return []
  },
  'check-marker': (producers, line) => [
    producers.checkMarker({ ...markerOf(line), transactionVersion: line.number('version', 2) }),
  ],
  marker(producers, line) {
    const timestamp = line.number('time', 0)
    producers.appliedMarker({ ...markerOf(line), offset: line.number('at'), timestamp }, timestamp)
    return []
  },
  expire: (producers, line) => [`${producers.expire(line.number('time'), 1_000)} expired`],
  cut: (producers, line) => [producers.truncate(line.number('to')) ? 'kept' : 'rebuild'],
  'producers?': producers => [describeProducers(producers)],
}

function batchOf(line: Command) {
  const [first = 0, last = first] = line.string('seq').split('-').map(Number)
  // Sequence numbers wrap around to 0 after the maximum value.
  const count = last >= first ? last - first : last + 0x80000000 - first
  return {
    producerId: line.number('id'),
    producerEpoch: line.number('epoch', 0),
    baseSequence: first,
    lastOffsetDelta: count,
    isTransactional: line.has('txn'),
  }
}

function markerOf(line: Command) {
  return {
    producerId: line.number('id'),
    producerEpoch: line.number('epoch', 0),
    coordinatorEpoch: line.number('coordinator', 0),
    isCommit: line.has('commit'),
  }
}
