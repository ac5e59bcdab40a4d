// The code of every reason and warning of health. Users' alerts match on them, so a code is never
// renamed, and never gets another meaning.

import type { HealthNotice } from './cluster-health.ts'

/** By the anchor of their section in docs/operate/runbook.md. */
export const healthCodes = {
  'checking-health': ['under_min_isr', 'under_replicated', 'other'],
  'unready-instance': [
    'no_broker',
    'not_serving',
    'refusing_clients',
    'awaiting_data',
    'application_not_started',
  ],
  'missing-instances': ['broker_down', 'instances_missing', 'autopilot_busy', 'autopilot_blocked'],
  'offline-partitions': ['offline_partitions'],
  'loss-of-quorum': ['no_controller'],
  'lost-partitions': ['lost_partitions', 'recovery_gap'],
  'too-few-replicas': ['too_few_replicas'],
  'full-disk': ['disk_full', 'disk_low', 'disk_filling', 'queue_kept_results', 'standby_replicas'],
  'wrong-clock': ['wrong_clock'],
  'slow-broker': ['slow_broker'],
  'stale-backup': ['backup_stale'],
  'damaged-backup': ['backup_damaged', 'backup_incomplete'],
  'second-cluster': ['second_cluster', 'possible_copy'],
  'expiring-certificate': ['certificate_expiring', 'certificate_invalid'],
  'rolling-upgrade': ['upgrade_unfinished'],
  'dead-letters': ['dead_letters'],
  'queue-backlog': [
    'queue_no_workers',
    'queue_state',
    'queue_quorum',
    'queue_version',
    'queue_group_failing',
    'queue_outbox',
    'queue_no_handler',
    'queue_replay',
    'queue_hanging',
    'queue_invalid_jobs',
  ],
  'a-subscription-lags-or-has-missed-events': [
    'subscription_missed',
    'subscription_no_handler',
    'subscription_held_keys',
    'subscription_stopped',
    'subscription_full',
    'subscription_no_workers',
    'subscription_keeps_events',
  ],
} as const

export type HealthCode = (typeof healthCodes)[keyof typeof healthCodes][number]

export interface Finding {
  readonly code: HealthCode
  readonly message: string
}

export interface CodedNotice extends HealthNotice, Finding {}

/** A notice from DescribeCluster has no code. */
export type ReceivedNotice = HealthNotice & Partial<Finding>

export function messagesOf(findings: readonly Finding[]): string[] {
  return findings.map(({ message }) => message)
}
