// Turns observations into findings and picks one as the diagnosis: the most severe finding or, if
// several are equally severe, the one that most likely causes the others.

import { withAutopilot } from './autopilot-findings.ts'
import type { Explanation, Finding, FindingCode } from './explanation.ts'
import { consumed, lagOf, last, produced, sum } from './measures.ts'
import {
  isRebalancing,
  longRebalance,
  noMembers,
  rebalanceLoop,
  unassignedLag,
} from './member-findings.ts'
import type { Observations, UncheckedFact } from './observations.ts'
import {
  isOutOfRange,
  noCommittedOffset,
  offsetOutOfRange,
  openTransaction,
  waitsForTransaction,
} from './offset-findings.ts'
import { failingRecord, lagTrend, stalledMember } from './progress-findings.ts'
import { hotPartitions, quotaReached } from './rate-findings.ts'
import { type DiagnosedReader, readerFindings } from './reader-findings.ts'
import {
  diskFull,
  lostPartitions,
  offlinePartitions,
  slowBroker,
  tooFewReplicas,
  underMinIsr,
  underReplicated,
} from './replica-findings.ts'
import { failingJobs, stalledShareGroup } from './share-findings.ts'
import { healthyStoreEvidence, storeFindings } from './store-findings.ts'
import { countOf } from './store-measures.ts'
import {
  capitalized,
  counted,
  durationText,
  nounsOf,
  numberText,
  sentences,
  shellWord,
  subjectText,
} from './text.ts'

const severities: readonly Finding['severity'][] = ['problem', 'warning', 'unknown', 'ok']

/** The finding codes, ordered so that causes come before their effects. */
const codes: readonly FindingCode[] = [
  'offline_partitions',
  'disk_full',
  'under_min_isr',
  'lost_partitions',
  'offset_out_of_range',
  'rebalance_loop',
  'paused',
  'no_members',
  'rebalancing',
  'open_transaction',
  'quota',
  'failing_record',
  'stalled',
  'ordered',
  'blocked',
  'no_committed_offset',
  'hot_partition',
  'falling_behind',
  'slow_broker',
  'under_replicated',
  'too_few_replicas',
]

export function diagnose(observed: Observations): Explanation {
  const { kind, name, windowMs } = observed
  const readers = (observed.readers ?? []).map(each => ({
    observed: each,
    explanation: diagnose(each),
  }))
  const unchecked = [...observed.unchecked, ...readers.flatMap(uncheckedOfReader)]
  const found = [
    offlinePartitions(observed),
    diskFull(observed),
    underMinIsr(observed),
    lostPartitions(observed),
    slowBroker(observed),
    underReplicated(observed),
    tooFewReplicas(observed),
    offsetOutOfRange(observed),
    openTransaction(observed),
    noCommittedOffset(observed),
    ...progressFindings(observed),
    ...readerFindings(readers),
  ].filter(finding => finding !== undefined)
  if (
    found.every(({ severity }) => severity === 'ok') &&
    unchecked.some(each => each.isEssential)
  ) {
    found.push(unknown(observed))
  }
  const [first = healthy(observed, unchecked), ...rest] = found.sort(
    (a, b) =>
      severities.indexOf(a.severity) - severities.indexOf(b.severity) ||
      codes.indexOf(a.code) - codes.indexOf(b.code),
  )
  const diagnosis = withAutopilot(first, observed)
  // The autopilot's part is told once, with the first finding that it bears on.
  const bearer =
    diagnosis === first ? rest.find(each => withAutopilot(each, observed) !== each) : undefined
  const others = rest.map(each => (each === bearer ? withAutopilot(each, observed) : each))
  const facts = unchecked.map(({ what, reason }) => ({ what, reason }))
  return { kind, name, windowMs: Math.round(windowMs), diagnosis, others, unchecked: facts }
}

function progressFindings(observed: Observations): (Finding | undefined)[] {
  if (observed.store !== undefined) return storeFindings(observed, observed.store)
  const membership = rebalanceLoop(observed) ?? noMembers(observed) ?? longRebalance(observed)
  if (membership === undefined) return throughputFindings(observed)
  return [membership, failingJobs(observed)]
}

/**
 * Returns the findings about throughput and lag. If one finding explains why there is no progress,
 * the findings that only report the lack of progress are omitted.
 */
function throughputFindings(observed: Observations): (Finding | undefined)[] {
  const { kind, group } = observed
  if (kind === 'topic') {
    return isStoreTopic(observed) ? [] : [quotaReached(observed), hotPartitions(observed)]
  }
  if (group === undefined) return []
  const isShare = group.type === 'share'
  const isManual = last(group.samples).members.length === 0
  const explained = observed.partitions.filter(
    each => waitsForTransaction(each) || (!isShare && isOutOfRange(each)),
  )
  const rest = without(observed, explained)
  const limit = quotaReached(rest)
  const isLimited = limit !== undefined && (limit.severity === 'problem' || kind === 'queue')
  if (isShare) {
    const failing = failingJobs(observed)
    if (isLimited) return [failing, limit]
    const stalled = stalledShareGroup(rest)
    return [limit, failing ?? stalled, stalled === undefined ? lagTrend(rest) : undefined]
  }
  if (isLimited) return [limit]
  // Do not report unassigned partitions during a rebalance, when they are expected.
  if (isManual || isRebalancing(last(group.samples)))
    return [lagTrend(rest), unfinishedRebalance(rest)]
  const assigned = without(
    rest,
    rest.partitions.filter(({ members }) => members.length === 0),
  )
  const stuck = [failingRecord(assigned), stalledMember(assigned)]
  const isStuck = stuck.some(finding => finding !== undefined)
  const slow = isStuck ? [] : [hotPartitions(assigned), lagTrend(assigned)]
  return [limit, unassignedLag(rest), ...stuck, ...slow]
}

/** The growth of its offsets does not tell how many records arrive. */
function isStoreTopic({ readers = [] }: Observations): boolean {
  return readers.some(({ store }) => store !== undefined)
}

function without(observed: Observations, excluded: Observations['partitions']): Observations {
  const set = new Set(excluded)
  return { ...observed, partitions: observed.partitions.filter(each => !set.has(each)) }
}

/**
 * Reports the severity `unknown` for a group that made no progress and is rebalancing at the end of
 * the observation window, because its health cannot be judged yet.
 */
function unfinishedRebalance(observed: Observations): Finding | undefined {
  const { group, partitions } = observed
  if (group === undefined || !isRebalancing(last(group.samples))) return undefined
  if (sum(partitions, consumed) > 0) return undefined
  return {
    code: 'rebalancing',
    severity: 'unknown',
    summary: `${capitalized(subjectText(observed))} is rebalancing.`,
    evidence: [`Its state changed to ${last(group.samples).state} during the observation.`],
    nextStep: 'Try again when the rebalance has finished.',
  }
}

function uncheckedOfReader({ observed }: DiagnosedReader): UncheckedFact[] {
  const failed = observed.unchecked.find(({ isEssential }) => isEssential)
  return failed === undefined ? [] : [{ ...failed, what: subjectText(observed) }]
}

function unknown(observed: Observations): Finding {
  return {
    code: 'unknown',
    severity: 'unknown',
    summary: `No cause was found, but too few checks could be run to confirm that ${subjectText(observed)} is healthy.`,
    evidence: [],
    nextStep:
      'Review the checks that could not be run. ' +
      'If brokers did not respond, run `klamm cluster health`.',
  }
}

function healthy(observed: Observations, unchecked: readonly UncheckedFact[]): Finding {
  const { queue, store, name } = observed
  const evidence = store ? healthyStoreEvidence(observed, store) : offsetEvidence(observed)
  const dead = store ? countOf(store, 'dead') : (queue?.dead ?? 0)
  const deadText = `The queue has ${counted(dead, 'dead letter')} from before this diagnosis began.`
  const caveat = unchecked.length > 0 ? ', as far as it could be checked' : ''
  const peek = `\`klamm queue peek ${shellWord(name)} --state dead\` shows the dead letters.`
  return {
    code: 'healthy',
    severity: 'ok',
    summary: `${capitalized(subjectText(observed))} is healthy${caveat}.`,
    evidence: dead > 0 ? [...evidence, deadText] : evidence,
    nextStep: dead > 0 ? peek : null,
  }
}

function offsetEvidence(observed: Observations): string[] {
  const { group, queue, partitions, windowMs } = observed
  const { record, member } = nounsOf(observed)
  const markers =
    queue === undefined && sum(partitions, produced) > 0
      ? ' (counting any transaction markers)'
      : ''
  const arrived = `In ${durationText(windowMs)}, ${counted(sum(partitions, produced), record)}${markers} arrived`
  if (group !== undefined) {
    return [
      `It has ${counted(last(group.samples).members.length, member)} and a lag of ${numberText(sum(partitions, lagOf))}.`,
      `${arrived} and consumers processed ${numberText(sum(partitions, consumed))}.`,
    ]
  }
  const readers = observed.readers ?? []
  return [
    ...(isStoreTopic(observed)
      ? []
      : [`${arrived} in ${counted(partitions.length, 'partition')}.`]),
    ...sentences(readers, each => {
      const left = each.store
        ? counted(countOf(each.store, 'waiting'), 'waiting job')
        : `a lag of ${numberText(sum(each.partitions, lagOf))}`
      return `${capitalized(subjectText(each))} has ${left}.`
    }),
  ]
}
