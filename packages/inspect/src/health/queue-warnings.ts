// The health warnings about a queue or one of its partitions, for brokers, the CLI and the console.

import { type Finding, type HealthCode, messagesOf } from '@klamm/protocol/health-codes'
import {
  type Stuck,
  stuckAfterMs,
  stuckInReplay,
  stuckWithoutHandler,
} from '@klamm/protocol/job-holds'
import type { StoreSummary } from '@klamm/protocol/jobs'
import { counted, numberText } from '../state/core/counts.ts'
import { shellWord } from '../state/core/shell-word.ts'
import { describeOverdue, describeStuck } from '../state/core/stuck-text.ts'
import { invalidJobProblems } from './subscriptions.ts'

interface Facts
  extends Pick<
    StoreSummary,
    | 'stuck'
    | 'unhandled'
    | 'held'
    | 'heldAfterCrash'
    | 'invalid'
    | 'overdue'
    | 'deadBytes'
    | 'keptResultBytes'
  > {
  readonly oldestWaitingMs: number
  readonly counts: { readonly dead: number }
  /** BullMQ's failed jobs are history, and no dead letters. */
  readonly bullmq?: unknown
}

/** Pauses of queues and workers are intended. The rest shows as overdue jobs or a full disk. */
const reported = ['no_workers', 'state', 'quorum', 'version', 'group_failing', 'outbox'] as const

/** Running flows keep less, and only for moments. */
const manyResultBytes = 256 * 2 ** 20

export function queueWarnings(queue: string, facts: Facts): Finding[] {
  const found = waitFindings(facts)
  const overdue = describeOverdue({ overdue: facts.overdue })
  if (overdue) found.push({ code: 'queue_hanging', message: `${overdue.text} ${overdue.remedy}` })
  const dead = facts.bullmq ? 0 : facts.counts.dead - (facts.invalid?.dead ?? 0)
  if (dead > 0) {
    const message = `it has ${counted(dead, 'dead letter')} to redrive or discard.`
    found.push({ code: 'dead_letters', message: message + deadSpace(queue, facts) })
  }
  const { keptResultBytes = 0 } = facts
  if (keptResultBytes >= manyResultBytes) {
    const message = `it keeps ${mebibytes(keptResultBytes)} of results for jobs of flows that have not completed. To free the space, run, redrive or remove those jobs.`
    found.push({ code: 'queue_kept_results', message })
  }
  return found.map(({ code, message }) => ({ code, message: `queue ${queue}: ${message}` }))
}

function deadSpace(queue: string, { deadBytes = 0 }: Facts): string {
  if (deadBytes < 2 ** 20) return ''
  const discard = `klamm queue discard ${shellWord(queue)} --all`
  return ` Dead letters take about ${mebibytes(deadBytes)}; free that with ${discard}, or set deadLetterRetention.`
}

function mebibytes(bytes: number): string {
  return `${numberText(bytes / 2 ** 20)} MiB`
}

/** Without overdue jobs and dead letters, which the console shows separately. */
export function queueProblems(facts: Facts): string[] {
  return messagesOf(waitFindings(facts))
}

function waitFindings(facts: Facts): Finding[] {
  const { stuck, oldestWaitingMs } = facts
  // A restart leaves a queue without workers for a moment.
  const isBrief = stuck?.reason === 'no_workers' && oldestWaitingMs < stuckAfterMs
  const reason = reported.find(each => each === stuck?.reason && !isBrief)
  const textsOf = (each: Stuck | undefined): string[] => {
    if (each === undefined) return []
    const { text, remedy } = describeStuck(each, facts.heldAfterCrash)
    return [each.reason === 'version' ? text : `${text} ${remedy}`]
  }
  const coded = (code: HealthCode, texts: string[]) => texts.map(message => ({ code, message }))
  return [
    ...(reason ? coded(`queue_${reason}`, textsOf(stuck)) : []),
    ...coded('queue_no_handler', textsOf(stuckWithoutHandler([facts]))),
    ...coded('queue_replay', textsOf(stuckInReplay([facts]))),
    ...coded('queue_invalid_jobs', invalidJobProblems(facts.invalid)),
  ]
}

export function unfinishedMigration(queue: string): string {
  const problem = 'its migration is unfinished, so earlier dead letters and results may be missing'
  return `${problem}; run klamm queue upgrade ${queue}`
}
